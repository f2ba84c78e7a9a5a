import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

/** The functions of a WebAssembly module, and its memory, which never grows. */
export type Compiled<Loops> = Loops & { readonly bytes: Buffer };

/**
 * Returns a getter for the module that the build has made of the file `name`.wat. The first call loads the
 * module. All commands share its memory, so none may leave anything there across a `yield`.
 */
export function compiledLoops<Loops>(name: string): () => Compiled<Loops> {
  let loops: Compiled<Loops> | undefined;
  return () => {
    loops ??= load(name);
    return loops;
  };
}

function load<Loops>(name: string): Compiled<Loops> {
  const root = dirname(createRequire(import.meta.url).resolve('ringkv/package.json'));
  const module = new WebAssembly.Module(readFileSync(join(root, `dist/wasm/${name}.wasm`)));
  const { exports } = new WebAssembly.Instance(module);
  return { ...(exports as Loops), bytes: Buffer.from((exports['memory'] as WebAssembly.Memory).buffer) };
}
