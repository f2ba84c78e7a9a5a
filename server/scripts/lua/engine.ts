import type { ReplyWriter } from '../../connections/resp/index.js';
import type { Script } from '../script-text.js';
import { bitLibrary } from './bit-library.js';
import { LuaPanic } from './imports.js';
import { jsonLibrary } from './json-library.js';
import { msgpackLibrary } from './msgpack-library.js';
import { osLibrary } from './os-library.js';
import { redisLibrary, type ScriptCalls } from './redis-library.js';
import { type LuaFunction, registerFunction } from './register-function.js';
import { writeValue } from './replies.js';
import { Sandbox } from './sandbox.js';
import { CopyTooLarge, type LuaLimits, LuaState, LuaType, type Pointer, REGISTRY } from './state.js';
import { structLibrary } from './struct-library.js';

/**
 * A Lua instance that has grown beyond this fraction of its memory limit, and beyond `ALWAYS_KEPT_BYTES`, is
 * discarded after the run. WebAssembly memory never shrinks.
 */
const KEPT_SHARE = 1 / 4;
/** A Lua instance starts with 16 MB. Up to this size it is reused, however low the memory limit is. */
const ALWAYS_KEPT_BYTES = 32 << 20;
/**
 * The most compiled scripts in one Lua instance. At this limit the instance is replaced, so that clients that
 * generate a new script for each call cannot fill it.
 */
const MAX_FUNCTIONS = 10_000;
/**
 * The number of Lua instructions between two timeout checks. One instruction can be slow: `table.insert` may
 * move a million elements.
 */
const LOOK_EVERY = 1000;

/** Exceptions that may leave the Lua instance corrupt, so that it must be discarded. */
const BROKEN = [RangeError, WebAssembly.RuntimeError, LuaPanic];

/** The script has run for too long. */
export class ScriptTimeout extends Error {
  /** `place` is where the script was stopped, such as `user_script:3`. It is empty if that is unknown. */
  constructor(readonly place: string) {
    super();
  }
}

/** A script, or a function with the code of its library. */
export type Source = Script | { readonly code: string; readonly name: string };

/** The keys and arguments of a script or function call. */
export interface ScriptInput {
  readonly keys: readonly string[];
  readonly args: readonly string[];
}

/** The functions that a library has registered, by name. */
export type Functions = ReadonlyMap<string, LuaFunction>;

interface Loaded {
  readonly state: LuaState;
  readonly sandbox: Sandbox;
  /**
   * The Lua thread of the last run, kept for reuse, or 0 if there is none. The stack of Lua's main thread
   * protects it from garbage collection.
   */
  thread: Pointer;
  readonly watch: (L: Pointer) => void;
  /** Maps each compiled script's SHA-1 to its reference in Lua's registry. */
  readonly scripts: Map<string, number>;
  /** Maps each loaded library's source code to its functions. */
  readonly libraries: Map<string, Functions>;
  /** The registry reference of the globals that a library sees while it is being loaded. */
  readonly libraryGlobals: number;
}

/** Runs scripts and functions, one after the other. */
export class LuaEngine {
  private loaded: Loaded | undefined;
  private calls: ScriptCalls | undefined;
  private registering: Map<string, LuaFunction> | undefined;
  private deadline = 0;

  constructor(
    /** A monotonic clock, in ms. */
    private readonly elapsed: () => number,
    /** Returns the time limit of one run, in ms. 0 means no limit. */
    private readonly maxMs: () => number,
    private readonly limits: LuaLimits,
  ) {}

  /** The size of the Lua instance's memory, or 0 if no instance is loaded. */
  get bytes(): number {
    return this.loaded?.state.bytes ?? 0;
  }

  /** Compiles a script. Returns the error line if that fails, and otherwise null. */
  objection(script: Script): string | null {
    const place = this.scriptIn(this.load(), script);
    return typeof place === 'string' ? place : null;
  }

  /**
   * Runs a script and writes its reply. Exceptions from `calls`, and `ScriptTimeout`, abort the script and
   * propagate to the caller.
   */
  run(script: Script, { keys, args }: ScriptInput, calls: ScriptCalls, reply: ReplyWriter): void {
    const loaded = this.load();
    const place = this.scriptIn(loaded, script);
    if (typeof place === 'string') return reply.error(place);
    this.calls = calls;
    this.answer(loaded, script.sha, reply, (L) => {
      setTexts(loaded, L, 'KEYS', keys);
      setTexts(loaded, L, 'ARGV', args);
      this.call(loaded, L, place, [], script.sha, reply);
    });
  }

  runSource(source: Source, input: ScriptInput, calls: ScriptCalls, reply: ReplyWriter): void {
    if ('sha' in source) this.run(source, input, calls, reply);
    else this.runFunction(source.code, source.name, input, calls, reply);
  }

  private runFunction(
    code: string,
    name: string,
    { keys, args }: ScriptInput,
    calls: ScriptCalls,
    reply: ReplyWriter,
  ): void {
    // Load the library if necessary: the Lua instance may be new.
    const functions = this.library(code);
    if (typeof functions === 'string') return reply.error(functions);
    const entry = functions.get(name);
    // A library may register other names each time it is loaded.
    if (entry === undefined) return reply.error('ERR Function not found');
    const loaded = this.load();
    this.calls = calls;
    this.answer(loaded, name, reply, (L) => {
      for (const global of ['KEYS', 'ARGV']) {
        loaded.state.api.lua_pushnil(L);
        loaded.sandbox.setGlobal(L, global);
      }
      this.call(loaded, L, entry.place, [keys, args], name, reply);
    });
  }

  /**
   * Loads a library unless it is already loaded. Returns its functions or an error line. `code` includes the
   * `#!` line.
   */
  library(code: string): Functions | string {
    const loaded = this.load();
    const { state, sandbox, libraries, libraryGlobals } = loaded;
    const known = libraries.get(code);
    if (known !== undefined) return known;
    const functions = new Map<string, LuaFunction>();
    this.registering = functions;
    let error: string | null;
    try {
      error = this.within(loaded, (L) =>
        sandbox.withGlobals(L, libraryGlobals, () => loadLibrary(state, L, code.slice(code.indexOf('\n')))),
      );
    } catch (thrown) {
      if (thrown instanceof CopyTooLarge) error = `ERR Error registering functions: ERR ${this.copyRefusal}`;
      else if (thrown instanceof ScriptTimeout)
        error = 'ERR Error registering functions: ERR FUNCTION LOAD timeout';
      else throw thrown;
    } finally {
      this.registering = undefined;
    }
    if (error !== null) return error;
    libraries.set(code, functions);
    return functions;
  }

  /** Discards the Lua instance, with all compiled scripts and loaded libraries. */
  flush(): void {
    this.loaded = undefined;
  }

  /** Unloads all libraries. They are loaded again on next use, and lose their variables. */
  flushLibraries(): void {
    this.loaded?.libraries.clear();
  }

  /**
   * Calls `run`, which writes `reply`, on the Lua thread. If the script copies too many bytes out of Lua, an
   * error replaces the reply.
   */
  private answer(loaded: Loaded, name: string, reply: ReplyWriter, run: (L: Pointer) => void): void {
    try {
      this.within(loaded, run);
    } catch (thrown) {
      if (!(thrown instanceof CopyTooLarge)) throw thrown;
      reply.take();
      reply.error(`ERR Error running script ${name}, ${this.copyRefusal}`);
    }
  }

  private get copyRefusal(): string {
    return `not enough memory: memory-limit allows ${this.limits.copiedBytes} bytes in one reply, command or encoded value of a script`;
  }

  /** Calls `run` with a Lua thread, under the time limit. If `run` throws, the thread is not reused. */
  private within<T>(loaded: Loaded, run: (L: Pointer) => T): T {
    const { state, watch } = loaded;
    const { api, main } = state;
    const stack = api.stackSave();
    const maxMs = this.maxMs();
    this.deadline = maxMs > 0 ? this.elapsed() + maxMs : Number.POSITIVE_INFINITY;
    let isSound = true;
    try {
      const L = loaded.thread || api.lua_newthread(main);
      loaded.thread = 0;
      watch(L);
      state.beginCopy();
      const result = run(L);
      api.lua_settop(L, 0);
      loaded.thread = L;
      return result;
    } catch (thrown) {
      isSound = !BROKEN.some((kind) => thrown instanceof kind);
      throw thrown;
    } finally {
      this.calls = undefined;
      watch(0);
      api.stackRestore(stack);
      const keptBytes = Math.max(ALWAYS_KEPT_BYTES, this.limits.bytes * KEPT_SHARE);
      if (!isSound || state.bytes > keptBytes) this.loaded = undefined;
      else if (loaded.thread === 0) api.lua_settop(main, 0);
    }
  }

  private call(
    { state, sandbox }: Loaded,
    L: Pointer,
    place: number,
    args: readonly (readonly string[])[],
    name: string,
    reply: ReplyWriter,
  ): void {
    const { api } = state;
    const calls = this.calls!;
    api.lua_rawgeti(L, REGISTRY, sandbox.errorHandler);
    api.lua_rawgeti(L, REGISTRY, place);
    for (const texts of args) pushTexts(state, L, texts);
    const hasFailed = api.lua_pcall(L, args.length, 1, 1) !== 0;
    state.beginCopy();
    if (!hasFailed) writeValue(state, L, reply, calls.resp);
    else reply.error(failureOf(state, L, name));
  }

  private load(): Loaded {
    if (this.loaded !== undefined && this.loaded.scripts.size < MAX_FUNCTIONS) return this.loaded;
    const state: LuaState = new LuaState(this.limits, (L) => {
      if (this.elapsed() > this.deadline) throw new ScriptTimeout(L === undefined ? '' : placeIn(state, L));
    });
    const redis = redisLibrary(state, () => this.calls!);
    const libraries = {
      redis,
      cjson: jsonLibrary(state),
      cmsgpack: msgpackLibrary(state),
      struct: structLibrary(state),
      bit: bitLibrary(state),
      os: osLibrary(state),
    };
    const sandbox = new Sandbox(state, libraries);
    const register = registerFunction(state, () => this.registering);
    const constants = Object.entries(redis).filter(([name]) => /^(log$|LOG_|REDIS_)/.test(name));
    this.loaded = {
      state,
      sandbox,
      thread: 0,
      watch: state.watcher(LOOK_EVERY),
      scripts: new Map(),
      libraries: new Map(),
      libraryGlobals: sandbox.addGlobals(state.main, {
        register_function: register,
        ...Object.fromEntries(constants),
      }),
    };
    return this.loaded;
  }

  /** Compiles a script unless it is already compiled. Returns its registry reference or an error line. */
  private scriptIn({ state, scripts }: Loaded, { sha, code }: Script): number | string {
    const known = scripts.get(sha);
    if (known !== undefined) return known;
    const failure = state.load(state.main, code, '@user_script');
    if (failure !== null) return `ERR Error compiling script (new function): ${failure}`;
    const place = state.api.luaL_ref(state.main, REGISTRY);
    scripts.set(sha, place);
    return place;
  }
}

/** Returns the source location at which the timeout hook stopped the thread, or '' if it is unavailable. */
function placeIn(state: LuaState, L: Pointer): string {
  try {
    state.api.luaL_where(L, 0);
    return state.text(L, -1)!.replace(/: $/, '');
  } catch {
    // Lua has no memory for the text. That error must not propagate, because the script could catch it.
    return '';
  }
}

function pushTexts(state: LuaState, L: Pointer, texts: readonly string[]): void {
  state.api.lua_createtable(L, texts.length, 0);
  for (let i = 0; i < texts.length; i++) {
    state.pushText(L, texts[i]);
    state.api.lua_rawseti(L, -2, i + 1);
  }
}

function setTexts({ state, sandbox }: Loaded, L: Pointer, name: string, texts: readonly string[]): void {
  pushTexts(state, L, texts);
  sandbox.setGlobal(L, name);
}

/**
 * Runs a library's top-level code, which registers its functions. Returns an error line, or null on success.
 */
function loadLibrary(state: LuaState, L: Pointer, code: string): string | null {
  const { api } = state;
  const failure = state.load(L, code, '@user_function');
  if (failure !== null) return `ERR Error compiling function: ${failure}`;
  if (api.lua_pcall(L, 0, 0, 0) === 0) return null;
  const isTable = api.lua_type(L, -1) === LuaType.table;
  if (isTable) state.getField(L, -1, 'err');
  return `ERR Error registering functions: ${isTable ? '' : 'ERR '}${state.text(L, -1)}`;
}

/**
 * Builds the error line from the error value on top of the stack. The error handler has normally made it a
 * table, but may have lacked the memory for that.
 */
function failureOf(state: LuaState, L: Pointer, name: string): string {
  const { api } = state;
  if (api.lua_type(L, -1) !== LuaType.table) {
    const message = state.text(L, -1) ?? 'execution failure';
    return `ERR Error running script ${name}, ${message.slice(0, 100)}`;
  }
  const [message, source, line] = ['err', 'source', 'line'].map((field) => {
    state.getField(L, -1, field);
    const text = state.text(L, -1);
    state.pop(L);
    return text;
  });
  const place = source === undefined || line === undefined ? '' : ` script: ${name}, on ${source}:${line}.`;
  return `${message ?? 'ERR unknown error'}${place}`;
}
