import { RespConnection } from '../../compat-tests/harness/connection.js';
import { parseReply } from '../../compat-tests/harness/replies.js';
import { head, row, say, whole } from '../report.js';
import { besideQueue, type Command, hasFailed } from './trial.js';
import { commandsOf, expand, marked, TAG, type Variables, variablesFor } from './walk-notation.js';
import { FIXTURES } from './walk-table.js';

const ELEMENTS = 1_000_000;
const BYTES = 100e6;
const SHOWN_CHARACTERS = 160;

/** Runs lines of `walk-table.ts` beside a queue, each at the next node, and prints a row for each. */
export class Walk {
  private readonly elements: number;
  private readonly variables: Variables;
  /** The fixtures that are as `FIXTURES` makes them, and the keys that may exist. */
  private readonly intact = new Set<string>();
  private readonly written = new Set<string>();
  private turn = 0;
  private failures = 0;

  /** `redisPort`: the target of `MIGRATE`. */
  constructor(
    private readonly ports: readonly number[],
    scale: number,
    redisPort: number,
    /** The warnings that the nodes have logged since the last call. */
    private readonly takeWarnings: () => readonly string[] = () => [],
  ) {
    this.elements = Math.ceil(ELEMENTS * scale);
    this.variables = { ...variablesFor(this.elements, Math.ceil(BYTES * scale)), $REDIS: String(redisPort) };
  }

  /** Returns the number of rows with an error or a lost job. */
  async run(lines: readonly string[]): Promise<number> {
    say(head(['command', 'node', 'ms', 'longest wait of others, ms', 'lost jobs', 'errors', 'first error']));
    for (const line of lines) await this.step(line);
    return this.failures;
  }

  private async step(line: string, note = ''): Promise<void> {
    for (const name of marked(line, '@!')) await this.fill(name);
    const variables = { ...this.variables, ...(await this.readVariables(line)) };
    const made = marked(line, '=~');
    const deletes = made.filter((name) => this.written.has(name)).map((name) => ['DEL', TAG + name]);
    if (deletes.length > 0) await this.try(`DEL before \`${line}\``, deletes, { isQuiet: true });
    const isFlush = commandsOf(line).some((name) => name.startsWith('flush'));
    const isRight = await this.try(`\`${line}\`${note}`, expand(line, this.elements, variables), { isFlush });
    for (const name of made) this.written.add(name);
    for (const name of marked(line, '!=')) this.intact.delete(name);
    if (isRight) for (const name of marked(line, '=')) this.intact.add(name);
    if (isFlush) this.intact.clear();
  }

  private async fill(fixture: string): Promise<void> {
    if (!this.intact.has(fixture)) await this.step(FIXTURES[fixture], ' (fill)');
  }

  /** The variables of the line that depend on the data. */
  private async readVariables(line: string): Promise<Variables> {
    if (line.includes('$CONTEXT')) {
      const reply = parseReply(await RespConnection.once(this.ports[0], ['KV.GET', `${TAG}text`]));
      return { $CONTEXT: Array.isArray(reply) ? String(reply[1]) : '' };
    }
    if (!line.includes('$DUMP')) return {};
    await this.fill('set');
    const reply = await RespConnection.once(this.ports[0], ['DUMP', `${TAG}set`]);
    return { $DUMP: reply.slice(reply.indexOf('\n') + 1, -2) };
  }

  /** A flush also deletes waiting jobs. A quiet trial prints a row only if it fails. */
  private async try(
    title: string,
    commands: readonly Command[],
    { isQuiet = false, isFlush = false },
  ): Promise<boolean> {
    const node = this.turn++ % this.ports.length;
    const outcome = await besideQueue(this.ports, this.ports[node], commands);
    const { tookMs, longestWaitMs, errors } = outcome;
    const lost = isFlush ? 0 : outcome.lost;
    const isRight = !hasFailed({ ...outcome, lost });
    if (!isRight) this.failures++;
    const error = errors[0]?.slice(0, SHOWN_CHARACTERS) ?? '';
    if (!isRight || !isQuiet)
      say(row([title, node + 1, whole(tookMs), whole(longestWaitMs), lost, errors.length, error]));
    for (const warning of this.takeWarnings()) process.stderr.write(`${warning}\n`);
    return isRight;
  }
}
