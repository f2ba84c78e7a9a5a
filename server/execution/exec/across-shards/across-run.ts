import { DEFAULT, QUORUM } from '../../../../cluster/ring/index.js';
import { Effect, Failure, TOO_LONG } from '../../../../cluster/rpc/index.js';
import { all, Declined, type PartToSend, type StepDone } from '../../../../cluster/transactions/index.js';
import { unpackStrings } from '../../../../storage/values/index.js';
import type { ScriptReport } from '../../../services/client/index.js';
import { type KeyUse, splitUses } from '../../../services/tracking/index.js';
import { decodeAnswer, type ExecAnswer, type ExecRequest, GARBLED } from '../call-codec.js';
import type { ExecHost } from '../exec-host.js';
import { WorkingSet } from '../working-set.js';
import { isUnchanged, unpackPrints } from './fingerprints.js';
import { encodeBody } from './shard-steps.js';
import { claimsOf, mayWrite, type ShardPart, Split } from './split.js';

export type AcrossDone = (answer: ExecAnswer, uses?: readonly KeyUse[]) => void;

const isFailure = (answer: unknown): answer is Failure => answer instanceof Failure;

/**
 * Runs commands whose keys are in several shards as if all keys were on one node: as a transaction, or if
 * they only read, first by two looks at each shard.
 */
export class AcrossRun {
  private readonly split: Split;
  private readonly onlyReads: boolean;

  constructor(
    private readonly host: ExecHost,
    private readonly request: ExecRequest,
    /** False for a pipeline, whose commands may be refused one by one. */
    private readonly isAtomic: boolean,
    private readonly done: AcrossDone,
  ) {
    this.split = new Split(host.node.topology, host.server.table, request.queued, request.watches);
    this.onlyReads = !request.queued.some(mayWrite);
  }

  start(): void {
    const { queued, watches } = this.request;
    // A script may read keys that the second look does not know.
    const isPlain = queued.every(({ row, argv }) => row.hasKeys && !row.reaches && !row.followsLinks(argv));
    if (this.onlyReads && isPlain && watches.length === 0) this.lookTwice();
    else this.transact();
  }

  private fail(failure: Failure): void {
    this.done({ outcome: this.onlyReads ? failure.ofRead() : failure });
  }

  private encode(parts: readonly ShardPart[]): PartToSend[] | undefined {
    const { request, isAtomic } = this;
    const { readLevel, writeLevel } = request.settings;
    const levelOfReads = readLevel === DEFAULT ? QUORUM : readLevel;
    const settings = { ...request.settings, writeLevel: this.onlyReads ? levelOfReads : writeLevel };
    const encoded = parts.map((part) => {
      const { shard, pieces, watches } = part;
      const queued = pieces.map(({ command }) => command);
      const expects = pieces.flatMap(({ expects }, i) =>
        expects === undefined ? [] : [[i, expects] as const],
      );
      const body = encodeBody({ request: { ...request, settings, queued, watches }, isAtomic, expects });
      return body === undefined ? undefined : { shard, claims: claimsOf(part), body };
    });
    if (encoded.every((part) => part !== undefined)) return encoded;
    this.fail(Failure.of(Failure.inReply(TOO_LONG)!.reason, Effect.NotApplied));
    return undefined;
  }

  /** No key has changed between the last of the first looks and the first of the second. */
  private lookTwice(): void {
    const { host } = this;
    const { parts } = this.split;
    const encoded = this.encode(parts);
    if (encoded === undefined) return;
    const level = this.request.settings.readLevel;
    const meter = new WorkingSet(host.server);
    let bytes = 0;
    const look = ({ shard, claims, body }: PartToSend, _: number, done: StepDone): void =>
      host.sendStep(shard, { kind: 'look', level, claims, body }, (answer) => {
        bytes += isFailure(answer) ? 0 : answer.length;
        const refusal = meter.replyRefusal(bytes);
        done(refusal === null ? answer : Failure.parse(refusal.message));
      });
    const names = parts.map(({ pieces }) => keysOfPieces(host, pieces));
    const watched = names.flat().map(({ key }) => key);
    // A tombstone must stay, or the second look would miss a key that was set and deleted.
    host.node.watched.add(watched);
    const end = (then: () => void): void => {
      host.node.watched.remove(watched);
      then();
    };
    all(encoded, look, (firsts) => {
      const failure = firsts.find(isFailure);
      if (failure !== undefined) return end(() => this.fail(failure));
      const seen = (firsts as string[]).map((answer) => unpackStrings(answer.slice(1)) ?? ['', TOO_LONG]);
      const again = encoded.map((part, i) => ({ ...part, body: encodeBody({ keys: names[i] })! }));
      all(again, look, (seconds) => {
        const answers = seen.map(([, answer]) => answer);
        end(() => (this.areUnchanged(seen, seconds) ? this.join(parts, answers) : this.transact()));
      });
    });
  }

  private areUnchanged(seen: readonly string[][], seconds: readonly (string | Failure)[]): boolean {
    return seconds.every((answer, i) => {
      const earlier = unpackPrints(seen[i][0]);
      const later = isFailure(answer) ? [] : unpackPrints(answer.slice(1));
      return later.length === earlier.length && later.every((print, k) => isUnchanged(earlier[k], print));
    });
  }

  private transact(): void {
    const { parts } = this.split;
    const encoded = this.encode(parts);
    if (encoded === undefined) return;
    const isConditional = parts.some(
      ({ pieces, watches }) => watches.length > 0 || pieces.some(({ expects }) => expects !== undefined),
    );
    this.host.transactions.start({ parts: encoded, isConditional }, (outcome) => {
      if (isFailure(outcome)) this.fail(outcome);
      else if (outcome instanceof Declined) this.declined(parts[outcome.part], outcome.reason);
      else this.join(parts, outcome);
    });
  }

  /** Without a reason, a watched key has changed. Otherwise it has a piece's index and its true reply. */
  private declined({ pieces }: ShardPart, reason: string): void {
    const { queued, watches } = this.request;
    if (reason === '') return this.done({ outcome: null });
    const space = reason.indexOf(' ');
    const reply = reason.slice(space + 1);
    const refuses = this.split.revise(pieces[Number(reason.slice(0, space))], reply);
    if (refuses && queued.length === 1 && watches.length === 0) this.done({ outcome: [reply] });
    else this.transact();
  }

  private join(parts: readonly ShardPart[], answers: readonly string[]): void {
    const reports: (readonly [number, ScriptReport])[] = [];
    let allUses: KeyUse[] | undefined;
    for (const [i, { pieces }] of parts.entries()) {
      const { answer, uses } = splitUses(answers[i]);
      const decoded = decodeAnswer(answer);
      const { outcome } = decoded;
      if (isFailure(outcome)) return this.fail(this.onlyReads ? outcome : outcome.doubted());
      if (outcome?.length !== pieces.length) return this.fail(GARBLED);
      for (const [k, piece] of pieces.entries()) piece.reply = outcome[k];
      const scripts = pieces.filter(({ command }) => command.row.isScript);
      for (const [k, report] of (decoded.reports ?? []).entries()) reports.push([scripts[k].whole, report]);
      if (uses !== undefined) allUses = (allUses ?? []).concat(uses);
    }
    const inOrder = reports.sort(([a], [b]) => a - b).map(([, report]) => report);
    this.done({ outcome: this.split.replies, reports: inOrder }, allUses);
  }
}

/** Returns each key once, in the order in which a run of the pieces adds them. */
function keysOfPieces({ server }: ExecHost, pieces: ShardPart['pieces']): { db: number; key: string }[] {
  const physical = server.physicalDatabases();
  const keys = new Map<string, { db: number; key: string }>();
  for (const { command } of pieces)
    for (const { db, key } of command.row.keysOf(command.argv, command.db))
      keys.set(`${db} ${key}`, { db: physical[db], key });
  return [...keys.values()];
}
