import { copyOf } from '../../storage/values/index.js';
import type { ReplyWriter } from '../connections/resp/index.js';
import type { Rights } from '../settings/acl/index.js';
import { FunctionLibraries } from './functions.js';
import type { LibraryStore } from './library-store.js';
import { LongScripts, NOT_BUSY } from './long-scripts.js';
import { LuaEngine, type ScriptInput, type Source } from './lua/engine.js';
import type { ScriptCalls } from './lua/redis-library.js';
import type { LuaLimits } from './lua/state.js';
import { LuaEngines } from './lua-engines.js';
import { readScript, type Script, sha1hex } from './script-text.js';

/**
 * Scripts known only because EVAL has run them: beyond it the one not used for the longest time is forgotten,
 * as in Redis since 7.4.
 */
const MAX_PASSING = 500;
/** V8 hashes a longer string by its length alone. */
const MOST_NAMED_CHARS = 16_000;

/** The other members that can be reached. */
export interface ScriptPeers {
  readonly peers: () => readonly number[];
  readonly ask: (peer: number, question: string, done: (answer: string | null) => void) => void;
  /** So many there are, up or not. */
  readonly members: () => number;
  /** Calls it in a moment. */
  readonly later: (run: () => void) => void;
}

/** A node that has just started reaches nobody for a moment. */
const MOST_TRIES = 20;

/** A script or a function, ready to run. */
export interface Program {
  readonly flags: ReadonlySet<string> | null;
  readonly source: Source;
}

/** Questions between nodes, by their first letter; what follows is a name or a body. */
const GET = 'g';
const LOAD = 'l';
const FLUSH = 'f';
/** With a `FUNCTION` behind it for FUNCTION KILL. Its answer is an error line, or `KILLED`. */
const KILL = 'k';
const FUNCTION = 'f';
const KILLED = '+';
/** See `LibraryStore`. */
export const LIBRARIES = 'F';
export const YES = '1';

/**
 * The script cache (https://redis.io/docs/latest/develop/programmability/eval-intro/#script-cache) of a node.
 * SCRIPT LOAD tells all nodes; a name that is not known here is asked of them.
 */
export class Scripts {
  private readonly loaded = new Map<string, Script>();
  private readonly passing = new Map<string, Script>();
  /** The last one in `passing`. */
  private lastUsed: Script | undefined;
  /** The names of bodies that EVAL has brought: SHA-1 takes as long as a short script. */
  private readonly names = new Map<string, string>();
  private readonly engines: LuaEngines;
  readonly functions: FunctionLibraries;
  readonly long: LongScripts;
  /** Scripts that were forgotten to make room. */
  evicted = 0;

  constructor(
    private readonly others: ScriptPeers,
    elapsed: () => number,
    /** `busy-reply-threshold`, ms */
    thresholdMs: () => number,
    private readonly libraries: LibraryStore,
    limits: LuaLimits,
  ) {
    this.long = new LongScripts(elapsed, thresholdMs, limits);
    this.engines = new LuaEngines(() => new LuaEngine(elapsed, () => this.long.turnMs, limits), limits.bytes);
    this.functions = new FunctionLibraries(this.engines, libraries);
  }

  /** The script of EVAL, or an error line. It is known from here on. */
  take(body: string, rights: Rights): Script | string {
    const known = this.find(this.nameOf(body));
    if (known !== undefined) return known;
    const script = this.check(body, rights);
    if (typeof script !== 'string') this.keepPassing(script);
    return script;
  }

  get cached(): readonly Script[] {
    return [...this.loaded.values(), ...this.passing.values()];
  }

  find(name: string): Script | undefined {
    const sha = name.toLowerCase();
    const passing = this.passing.get(sha);
    if (passing === undefined) return this.loaded.get(sha);
    if (passing === this.lastUsed) return passing;
    this.lastUsed = passing;
    this.passing.delete(sha);
    this.passing.set(sha, passing);
    return passing;
  }

  /** What an EVAL runs. */
  program(script: Script): Program {
    return { flags: script.flags, source: script };
  }

  /** What an FCALL runs; undefined: there is no such function. */
  functionProgram(name: string): Program | undefined {
    const found = this.functions.find(name);
    if (found === undefined) return undefined;
    const { library, entry } = found;
    return { flags: entry.flags, source: { code: library.code, name: entry.name } };
  }

  /** Of what EVAL, EVALSHA, FCALL or their like is to run. Null: it has none, or is not known here. */
  flagsOf(command: string, first: string): ReadonlySet<string> | null {
    if (command.startsWith('fcall')) return this.functionProgram(first)?.flags ?? null;
    const script = command.startsWith('evalsha') ? this.find(first) : readScript(first);
    return typeof script === 'object' ? script.flags : null;
  }

  /** In this thread. What `calls` throws comes through, and so does `ScriptTimeout`. */
  run({ source }: Program, input: ScriptInput, calls: ScriptCalls, reply: ReplyWriter, rights: Rights): void {
    this.engines.of(rights).runSource(source, input, calls, reply);
  }

  /**
   * Ends the long script of this node, or else those of the others: a load balancer may have sent its client
   * anywhere. `done` gets an error line, or null.
   */
  kill(isFunction: boolean, done: (failure: string | null) => void): void {
    if (this.long.running !== null) return done(this.long.kill(isFunction));
    this.askAll(KILL + (isFunction ? FUNCTION : ''), (answers) => {
      const refusal = answers.find((answer) => answer !== null && answer !== NOT_BUSY);
      done(answers.includes(KILLED) ? null : (refusal ?? NOT_BUSY));
    });
  }

  /** Asks the other nodes for a script; `find` finds it then, if there is one. */
  fetch(name: string, done: () => void, tries = 1): void {
    this.askAll(GET + name.toLowerCase(), (answers) => {
      const found = answers.find((answer) => answer?.startsWith(YES));
      const script = found === undefined ? '' : readScript(found!.slice(1));
      if (typeof script !== 'string' && this.find(script.sha) === undefined) this.keepPassing(script);
      const nobodyAnswered = answers.every((answer) => answer === null);
      if (nobodyAnswered && this.others.members() > 0 && tries < MOST_TRIES)
        this.others.later(() => this.fetch(name, done, tries + 1));
      else done();
    });
  }

  /** The same for several. */
  fetchAll(names: readonly string[], done: () => void): void {
    const missing = names.filter((name) => this.find(name) === undefined);
    let left = missing.length;
    if (left === 0) return done();
    for (const name of missing)
      this.fetch(name, () => {
        if (--left === 0) done();
      });
  }

  /** SCRIPT LOAD: `done` gets its name when every node that can be reached knows it, or an error line. */
  load(body: string, rights: Rights, done: (error: string | null, sha: string) => void): void {
    const script = this.check(body, rights);
    if (typeof script === 'string') return done(script, '');
    this.keep(script);
    this.askAll(LOAD + body, () => done(null, script.sha));
  }

  flush(done: () => void): void {
    this.forget();
    this.askAll(FLUSH, done);
  }

  /** Answers another node. */
  answer(question: string, reply: (answer: string) => void): void {
    if (question.startsWith(LIBRARIES))
      this.libraries.take(question.slice(1), (isKept) => reply(isKept ? YES : ''));
    else reply(this.answerAtOnce(question));
  }

  private answerAtOnce(question: string): string {
    const text = question.slice(1);
    if (question.startsWith(GET)) {
      const script = this.find(text);
      return script === undefined ? '' : YES + script.body;
    }
    if (question.startsWith(KILL)) return this.long.kill(text === FUNCTION) ?? KILLED;
    if (question.startsWith(LOAD)) {
      const script = readScript(text);
      if (typeof script !== 'string') this.keep(script);
    } else if (question.startsWith(FLUSH)) this.forget();
    return YES;
  }

  private nameOf(body: string): string {
    if (body.length > MOST_NAMED_CHARS) return sha1hex(body);
    let name = this.names.get(body);
    if (name === undefined) {
      if (this.names.size === MAX_PASSING) this.names.clear();
      name = sha1hex(body);
      this.names.set(copyOf(body), name);
    }
    return name;
  }

  private check(body: string, rights: Rights): Script | string {
    const script = readScript(body);
    return typeof script === 'string' ? script : (this.engines.of(rights).objection(script) ?? script);
  }

  private keepPassing(script: Script): void {
    this.passing.set(script.sha, script);
    this.lastUsed = script;
    if (this.passing.size <= MAX_PASSING) return;
    this.passing.delete(this.passing.keys().next().value!);
    this.evicted++;
  }

  private keep(script: Script): void {
    this.passing.delete(script.sha);
    this.loaded.set(script.sha, script);
  }

  private forget(): void {
    this.loaded.clear();
    this.passing.clear();
    for (const engine of this.engines.all) engine.flush();
  }

  private askAll(question: string, done: (answers: readonly (string | null)[]) => void): void {
    const peers = this.others.peers();
    const answers: (string | null)[] = [];
    if (peers.length === 0) return done(answers);
    for (const peer of peers)
      this.others.ask(peer, question, (answer) => {
        answers.push(answer);
        if (answers.length === peers.length) done(answers);
      });
  }
}
