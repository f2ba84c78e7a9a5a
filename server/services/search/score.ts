// The scorers of Redis (https://redis.io/docs/latest/develop/ai/search-and-query/advanced-concepts/scoring/).

import type { Document } from './document.js';
import { Effort } from './effort.js';
import { conditionOf, locatorOf, needsPositions, shortestSpan, tagPickerOf, termsFound } from './match.js';
import type { PatternNode, QueryNode, TermNode } from './query.js';
import type { Corpus, Scorer } from './request.js';
import type { IndexDefinition, TextField } from './schema.js';
import { STEM_MARK } from './text.js';

export const SCORERS: readonly Scorer[] = [
  'BM25STD',
  'BM25STD.TANH',
  'BM25',
  'TFIDF',
  'TFIDF.DOCNORM',
  'DISMAX',
  'DOCSCORE',
];

const K1 = 1.2;
const B = 0.75;
const TANH_FACTOR = 4;
const STEM_SHARE = 0.2;

type Measure = (document: Document) => number;
/** Returns undefined if the document does not match the part. */
type PartScore = (document: Document) => number | undefined;

/** Returns the function that scores a document which matches `root`. */
export function scoringOf(
  definition: IndexDefinition,
  root: QueryNode,
  scorer: Scorer,
  corpus: Corpus,
): Measure {
  if (scorer === 'DOCSCORE') return (document) => document.score;
  const effort = new Effort();
  const part = effort.bounded(new TermScores(scorer, corpus, effort).of(root));
  if (scorer === 'DISMAX') return (document) => part(document) ?? 0;
  const sum: Measure = (document) => (part(document) ?? 0) * document.score;
  if (scorer === 'BM25STD') return sum;
  if (scorer === 'BM25STD.TANH') return (document) => Math.tanh(sum(document) / TANH_FACTOR);
  const spread = effort.bounded(spreadOf(root, effort));
  if (scorer === 'BM25') return (document) => sum(document) / spread(document);
  return (document) => {
    const norm = scorer === 'TFIDF' ? highestFrequency(definition, document) : document.length;
    return sum(document) / (norm || 1) / spread(document);
  };
}

class TermScores {
  private readonly rarities = new Map<string, number>();
  private readonly isStandard: boolean;

  constructor(
    private readonly scorer: Scorer,
    private readonly corpus: Corpus,
    private readonly effort: Effort,
  ) {
    this.isStandard = scorer.startsWith('BM25STD');
  }

  of(node: QueryNode): PartScore {
    const part = this.unweighted(node);
    const { weight = 1 } = node;
    if (weight === 1) return part;
    return (document) => {
      const score = part(document);
      return score && score * weight;
    };
  }

  private unweighted(node: QueryNode): PartScore {
    if (node.kind === 'term' || node.kind === 'pattern') return (document) => this.ofText(node, document);
    if (node.kind === 'tag') {
      const pick = tagPickerOf(node);
      const { effort } = this;
      return (document) => this.union(pick(effort.on(document.tags(node.field, node)), effort).map(() => 1));
    }
    if (node.kind === 'optional') {
      const part = this.of(node.child);
      return (document) => part(document) ?? 0;
    }
    if (node.kind !== 'and' && node.kind !== 'or') {
      const matches = conditionOf(node, this.effort);
      const score = node.kind === 'all' ? 1 : 0;
      return (document) => (matches(document) ? score : undefined);
    }
    const parts = node.children.map((child) => this.of(child));
    if (node.kind === 'or') return (document) => this.union(parts.map((part) => part(document)));
    const matches = needsPositions(node) ? conditionOf(node, this.effort) : undefined;
    return (document) => {
      let sum = 0;
      for (const part of parts) {
        const score = part(document);
        if (score === undefined) return undefined;
        sum += score;
      }
      return matches?.(document) === false ? undefined : sum;
    };
  }

  private union(scores: readonly (number | undefined)[]): number | undefined {
    let total: number | undefined;
    for (const score of scores)
      if (score !== undefined)
        total = this.scorer === 'DISMAX' ? Math.max(total ?? 0, score) : (total ?? 0) + score;
    return total;
  }

  private ofText(node: TermNode | PatternNode, document: Document): number | undefined {
    const frequencies = new Map<string, number>();
    for (const field of node.fields)
      for (const term of termsFound(node, document.terms(field, node), this.effort))
        frequencies.set(
          term,
          (frequencies.get(term) ?? 0) +
            weightOf(field, term) * document.terms(field, node).get(term)!.length,
        );
    const length = this.isStandard && frequencies.size > 0 ? document.length : 0;
    return this.union([...frequencies].map(([term, frequency]) => this.ofTerm(term, frequency, length)));
  }

  private ofTerm(term: string, frequency: number, length: number): number {
    if (this.scorer === 'DISMAX') return frequency;
    const product = frequency * this.rarityOf(term);
    const average = this.corpus.averageLength || 1;
    if (this.isStandard) return (product * (K1 + 1)) / (frequency + K1 * (1 - B + (B * length) / average));
    return this.scorer === 'BM25' ? product / (frequency + (K1 * (1 + average)) / 2) : product;
  }

  /** Returns the inverse document frequency. */
  private rarityOf(term: string): number {
    let rarity = this.rarities.get(term);
    if (rarity === undefined) {
      const some = Math.max(1, this.corpus.documentsWith(term));
      const all = Math.max(some, this.corpus.documents);
      rarity = this.isStandard
        ? Math.log(1 + (all - some + 0.5) / (some + 0.5))
        : Math.floor(Math.log2(1 + (all + 1) / some));
      this.rarities.set(term, rarity);
    }
    return rarity;
  }
}

/** In a field of a weight above 1, another form of a word counts less than the word itself. */
function weightOf({ weight }: TextField, term: string): number {
  return term[0] === STEM_MARK && weight > 1 ? Math.max(1, Math.floor(weight * STEM_SHARE)) : weight;
}

function highestFrequency(definition: IndexDefinition, document: Document): number {
  const frequencies = new Map<string, number>();
  let highest = 0;
  for (const field of definition.fields) {
    if (field.type !== 'TEXT' || !field.isIndexed) continue;
    for (const [term, positions] of document.terms(field)) {
      const frequency = (frequencies.get(term) ?? 0) + weightOf(field, term) * positions.length;
      frequencies.set(term, frequency);
      highest = Math.max(highest, frequency);
    }
  }
  return highest;
}

/** Measures how far apart the query's consecutive words stand in a document. The least is 1. */
function spreadOf(root: QueryNode, effort: Effort): Measure {
  const locators = 'children' in root ? root.children.map((child) => locatorOf(child, effort)) : [];
  return (document) => {
    let squares = 0;
    let previous: readonly number[] | undefined;
    for (const locate of locators) {
      const positions = locate(document);
      if (!positions?.length) continue;
      const span = previous === undefined ? 0 : shortestSpan([previous, positions], effort);
      squares += span ** 2;
      previous = positions;
    }
    return Math.floor(Math.sqrt(squares)) || 1;
  };
}
