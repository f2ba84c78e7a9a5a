/**
 * What these write depends on the moment, or their replies name versions: a second run would not do the same.
 */
const UNREPEATABLE = /^(xclaim|xautoclaim|cas|kv\..*)$/;

/**
 * A command that changes the same records once more in the same way; null: there is none. `reply` is what the
 * first run answered. Redis rewrites commands for its replicas like this.
 */
export function effectOf(name: string, argv: readonly string[], reply: string): readonly string[] | null {
  if (name === 'spop') return ['srem', argv[1], ...bulksOf(reply)];
  if (name !== 'xadd') return UNREPEATABLE.test(name) ? null : argv;
  const at = placeOfId(argv);
  return argv.map((text, i) => (i === at ? bulksOf(reply)[0] : text));
}

/** All bulk strings in a reply. */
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

/** Behind the options of XADD. */
function placeOfId(argv: readonly string[]): number {
  let at = 2;
  while (!/^[\d*]/.test(argv[at])) {
    const option = argv[at++].toLowerCase();
    if (argv[at] === '~' || argv[at] === '=') at++;
    if (option === 'maxlen' || option === 'minid' || option === 'limit') at++;
  }
  return at;
}
