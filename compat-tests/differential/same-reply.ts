import { parseReply, type Reply, sameTree } from './reply-tree.js';
import { isStreamCommand, sameOfStream } from './same-stream.js';
import { ofScript } from './scripted.js';

/** What a slow machine may put between the two servers' clocks, in the unit of the reply. */
const CLOCK_TOLERANCE: Readonly<Record<string, number>> = {
  ttl: 10,
  expiretime: 10,
  pttl: 10_000,
  pexpiretime: 10_000,
};
const IDLE_TOLERANCE = 10;

/** Follows one client's commands and says of each whether two servers answered it alike. */
export class ReplyJudge {
  private queue: (readonly string[])[] = [];

  /** `keys` is what Redis answers to a `KEYS *` right afterwards, if it was asked. */
  same(argv: readonly string[], redis: string, ringkv: string, keys?: string): boolean {
    const name = argv[0].toLowerCase();
    const queue = this.queue;
    if (redis === '+QUEUED\r\n') this.queue.push(argv);
    else if (name === 'exec' || name === 'discard' || name === 'reset') this.queue = [];
    if (redis === ringkv) return true;
    const [theirs, ours] = [parseReply(redis), parseReply(ringkv)];
    if (name !== 'exec' || theirs.elements.length === 0) return sameAnswer(argv, theirs, ours, keys);
    return (
      theirs.type === ours.type &&
      theirs.elements.length === ours.elements.length &&
      theirs.elements.every((element, i) => sameAnswer(queue[i], element, ours.elements[i]))
    );
  }
}

function sameAnswer(sent: readonly string[], theirs: Reply, ours: Reply, keys?: string): boolean {
  const argv = ofScript(sent);
  if (theirs.type !== ours.type) return false;
  const name = argv[0].toLowerCase();
  if (isStreamCommand(name)) return sameOfStream(theirs, ours);
  switch (name) {
    case 'ttl':
    case 'pttl':
    case 'expiretime':
    case 'pexpiretime':
      return near(theirs, ours, CLOCK_TOLERANCE[name]);
    case 'httl':
    case 'hpttl':
    case 'hexpiretime':
    case 'hpexpiretime':
      return (
        theirs.elements.length === ours.elements.length &&
        theirs.elements.every((one, i) => near(one, ours.elements[i], CLOCK_TOLERANCE[name.slice(1)]))
      );
    case 'object':
      return argv[1]?.toLowerCase() === 'idletime'
        ? near(theirs, ours, IDLE_TOLERANCE)
        : sameTree(theirs, ours);
    case 'keys':
    case 'hkeys':
    case 'hvals':
    case 'smembers':
    case 'sinter':
    case 'sunion':
    case 'sdiff':
    case 'spop':
    case 'srandmember':
      return sameSet(theirs, ours);
    case 'hgetall':
      return samePairs(theirs, ours);
    case 'hrandfield':
      return (argv.length > 3 && theirs.elements[0]?.type === '$' ? samePairs : sameSet)(theirs, ours);
    case 'hscan':
      return theirs.type === '-' ? sameTree(theirs, ours) : samePairs(theirs.elements[1], ours.elements[1]);
    case 'scan':
    case 'sscan':
      return theirs.elements.length === 2 && sameScan(theirs, ours);
    case 'zscan':
      // SORT changes how Redis keeps a sorted set.
      return sameScores(theirs, ours) || samePairs(theirs.elements[1] ?? theirs, ours.elements[1] ?? ours);
    case 'hello':
      return sameHello(theirs, ours);
    case 'randomkey':
      return theirs.type === '$' && (keys === undefined || holds(parseReply(keys), ours));
    case 'zrandmember':
      return (argv.length > 3 && theirs.elements[0]?.type === '$' ? samePairs : sameSet)(theirs, ours);
    default:
      return sameTree(theirs, ours) || (/^(z|geo)/.test(name) && sameScores(theirs, ours));
  }
}

/** Redis prints 0.1 as 0.10000000000000001 until 7.2, and positions with 17 digits behind the point. */
function sameScores(theirs: Reply, ours: Reply): boolean {
  if (theirs.type !== ours.type || theirs.elements.length !== ours.elements.length) return false;
  if (theirs.elements.length > 0) return theirs.elements.every((one, i) => sameScores(one, ours.elements[i]));
  return (
    theirs.text === ours.text ||
    (theirs.text !== '' && Math.abs(Number(theirs.text) - Number(ours.text)) < 1e-17)
  );
}

function near(theirs: Reply, ours: Reply, tolerance: number): boolean {
  if (theirs.type !== ':' || theirs.text.startsWith('-') || ours.text.startsWith('-'))
    return sameTree(theirs, ours);
  return Math.abs(Number(theirs.text) - Number(ours.text)) <= tolerance;
}

function sameScan(theirs: Reply, ours: Reply): boolean {
  return sameTree(theirs.elements[0], ours.elements[0]) && sameSet(theirs.elements[1], ours.elements[1]);
}

function sameSet(theirs: Reply, ours: Reply): boolean {
  const sorted = (reply: Reply): string => JSON.stringify(reply.elements.map(({ text }) => text).sort());
  return theirs.type === ours.type && sorted(theirs) === sorted(ours);
}

/** Names and values in turn: a set does not say which belong together. */
function samePairs(theirs: Reply, ours: Reply): boolean {
  const paired = ({ elements, ...reply }: Reply): Reply => ({
    ...reply,
    elements: elements.flatMap((one, i) =>
      i % 2 === 0 ? [{ ...one, text: JSON.stringify([one.text, elements[i + 1]?.text]) }] : [],
    ),
  });
  return sameSet(paired(theirs), paired(ours));
}

/** But for the number of the client, and the version (see `known-differences.ts`). */
function sameHello(theirs: Reply, ours: Reply): boolean {
  return theirs.elements.every(
    (element, i) =>
      ['id', 'version', 'modules'].includes(theirs.elements[i - 1]?.text) ||
      sameTree(element, ours.elements[i]),
  );
}

function holds(list: Reply, one: Reply): boolean {
  return list.elements.some((element) => sameTree(element, one));
}
