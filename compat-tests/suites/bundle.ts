import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { DIST_MAIN, temporaryFolder } from '../harness/servers.js';

/**
 * Node.js can keep what it has compiled. It writes that when a process ends, but most nodes are killed.
 * What the program starts itself runs from `dist/`, with neither this cache nor the snapshot.
 */
const ENTRY = `
import module from 'node:module';
module.enableCompileCache(import.meta.dirname + '/compiled');
setTimeout(() => module.flushCompileCache(), 1000).unref();
process.execArgv = process.execArgv.filter((flag) => !flag.startsWith('--snapshot-blob='));
await import('./program.mjs');
`;

/**
 * Before tests with servers: joins the server's bundle with the command line and the libraries. The
 * tests start hundreds of nodes, and most of a start goes into finding, reading and compiling modules. Tests
 * of the package and some of the command line run `dist/` itself.
 */
export default async function setup(): Promise<(() => void) | undefined> {
  // Each project asks for it.
  if (process.env['BUNDLED_MAIN'] !== undefined) return undefined;
  const { path, remove } = temporaryFolder();
  await build({
    input: DIST_MAIN,
    platform: 'node',
    output: { dir: path, entryFileNames: 'program.mjs', chunkFileNames: '[name].mjs' },
    plugins: [{ name: 'modules find their files in dist/', transform: withOwnUrl }],
  });
  writeFileSync(`${path}/main.mjs`, ENTRY);
  process.env['BUNDLED_MAIN'] = `${path}/main.mjs`;
  process.env['SERVER_SNAPSHOT'] = snapshotIn(path);
  return () => {
    delete process.env['BUNDLED_MAIN'];
    remove();
  };
}

function withOwnUrl(code: string, path: string): string {
  const server = JSON.stringify(resolve('dist/bundle/run-server.js'));
  return code
    .replace('import(serverModule.url)', `import(${server})`)
    .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href));
}

/**
 * The official builds of Node.js bring their own modules compiled, and get ''. Others, such as conda's,
 * compile them at each start without a snapshot.
 */
function snapshotIn(folder: string): string {
  const run = (...args: string[]): string =>
    execFileSync(process.execPath, args, { encoding: 'utf8' }).trim();
  if (run('--print', 'String(process.config.variables.node_use_node_code_cache)') !== 'false') return '';
  const [script, snapshot] = [`${folder}/empty.cjs`, `${folder}/snapshot.blob`];
  writeFileSync(script, '');
  run(`--snapshot-blob=${snapshot}`, '--build-snapshot', script);
  return snapshot;
}
