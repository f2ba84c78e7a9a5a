/**
 * Commands that cannot be replayed with the same result: their writes depend on the time, or their replies
 * contain versions.
 */
const UNREPEATABLE = /^(xclaim|xautoclaim|cas|kv\..*)$/;

/**
 * Returns a command that replays the writes of `argv` deterministically, or null if there is none. `reply` is
 * the reply of the first run. Redis rewrites commands for its replicas in the same way.
 */
export function effectOf(name: string, argv: readonly string[], reply: string): readonly string[] | null {
  if (name === 'spop') return ['srem', argv[1], ...bulksOf(reply)];
  if (name !== 'xadd') return UNREPEATABLE.test(name) ? null : argv;
  const at = placeOfId(argv);
  if (at === undefined) return null;
  return argv.map((text, i) => (i === at ? bulksOf(reply)[0] : text));
}

/** Returns all bulk strings in an encoded RESP reply, at any depth. */
export function bulksOf(reply: string): string[] {
  const bulks: string[] = [];
  for (let at = 0; at < reply.length; ) {
    const start = reply.indexOf('\r\n', at) + 2;
    if (reply[at] === '$' && reply[at + 1] !== '-') {
      const end = start + Number(reply.slice(at + 1, start - 2));
      bulks.push(reply.slice(start, end));
      at = end + 2;
    } else at = start;
  }
  return bulks;
}

/**
 * Returns the index of XADD's id argument, which follows the options. Returns undefined with IDMP or
 * IDMPAUTO, which allow no explicit id.
 */
function placeOfId(argv: readonly string[]): number | undefined {
  let at = 2;
  while (!/^[\d*]/.test(argv[at])) {
    const option = argv[at++].toLowerCase();
    if (option === 'idmp' || option === 'idmpauto') return undefined;
    if (argv[at] === '~' || argv[at] === '=') at++;
    if (option === 'maxlen' || option === 'minid' || option === 'limit') at++;
  }
  return at;
}
