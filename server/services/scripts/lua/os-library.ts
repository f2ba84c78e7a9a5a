import type { Library } from './sandbox.js';
import type { LuaState } from './state.js';

/** The `os` library. As in Redis it has only `clock`, which returns the process's CPU time in seconds. */
export function osLibrary({ api }: LuaState): Library {
  return {
    clock: (L) => {
      const { user, system } = process.cpuUsage();
      api.lua_pushnumber(L, (user + system) / 1e6);
      return 1;
    },
  };
}
