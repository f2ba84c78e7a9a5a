import type { Library } from './sandbox.js';
import type { LuaState } from './state.js';

/** `os` as Redis leaves it: only the processor time of the process, in seconds. */
export function osLibrary({ api }: LuaState): Library {
  return {
    clock: (L) => {
      const { user, system } = process.cpuUsage();
      api.lua_pushnumber(L, (user + system) / 1e6);
      return 1;
    },
  };
}
