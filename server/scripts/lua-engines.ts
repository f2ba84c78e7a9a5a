import type { Rights } from '../settings/acl/index.js';
import type { LuaEngine } from './lua/engine.js';

/**
 * The most Lua engines for users with restricted ACL rights. Each takes at least 16 MB. At this limit, or the
 * limit of their total memory, the least recently used engine is dropped.
 */
const MAX_LIMITED = 16;

/**
 * Keeps one Lua engine for each set of ACL rights. So a script that escapes the sandbox finds no data or code
 * of a user with other rights. A dropped engine is recreated on demand, and its libraries lose their
 * variables.
 */
export class LuaEngines {
  /**
   * The engine that loads libraries only to list the functions that they register. It never calls those
   * functions.
   */
  readonly forCatalogue: LuaEngine;
  private readonly unlimited: LuaEngine;
  /** The engines of restricted users, keyed by the text of their rights, least recently used first. */
  private readonly limited = new Map<string, LuaEngine>();

  constructor(
    private readonly make: () => LuaEngine,
    private readonly limitedBytes: number,
  ) {
    this.forCatalogue = make();
    this.unlimited = make();
  }

  get all(): LuaEngine[] {
    return [this.forCatalogue, this.unlimited, ...this.limited.values()];
  }

  of(rights: Rights): LuaEngine {
    if (rights.isAll) return this.unlimited;
    const { limited } = this;
    const engine = limited.get(rights.text) ?? this.make();
    limited.delete(rights.text);
    let bytes = engine.bytes;
    for (const other of limited.values()) bytes += other.bytes;
    for (const [text, oldest] of limited) {
      if (limited.size < MAX_LIMITED && bytes <= this.limitedBytes) break;
      bytes -= oldest.bytes;
      limited.delete(text);
    }
    limited.set(rights.text, engine);
    return engine;
  }
}
