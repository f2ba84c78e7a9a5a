import type { Rights } from '../settings/acl/index.js';
import type { LuaEngine } from './lua/engine.js';

/**
 * The most instances for limited users, of which each takes at least 16 MB. At this bound, or at that of
 * their memory together, the one that was used longest ago ends.
 */
const MAX_LIMITED = 16;

/**
 * One Lua for each set of rights. So a script that breaks out of the sandbox finds no data and no code of a
 * user with other rights. An instance that has ended is made anew when it is needed, and its libraries begin
 * without their variables.
 */
export class LuaEngines {
  /** Runs no function, but finds out which ones a library registers. */
  readonly forCatalogue: LuaEngine;
  private readonly unlimited: LuaEngine;
  /** By the text of their rights; the last was used last. */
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
