import { fieldsOf, type NodeAddress, type Reply, Unreachable } from '../operator/index.js';
import { nameOf, SENTINEL_FORM, SENTINEL_PASSWORD_VARIABLE, type SourceAddress } from './source-address.js';
import { asking, type SourceLink } from './source-link.js';

/** Sentinels find each other by messages on this channel of every server that they watch. */
export const HELLO_CHANNEL = '__sentinel__:hello';

/** Whether Sentinels watch the server; undefined: its user may not find out. */
export async function isWatched({ link }: SourceLink): Promise<boolean | undefined> {
  const [counted] = await link.pipeline([['PUBSUB', 'NUMSUB', HELLO_CHANNEL]]);
  if (Array.isArray(counted) && counted[1] > 0) return true;
  const [clients] = await link.pipeline([['CLIENT', 'LIST']]);
  if (typeof clients === 'string') return / name=sentinel-/.test(clients);
  return Array.isArray(counted) ? false : undefined;
}

/** Finds a master through its Sentinels. Those that the first one names stand in for it. */
export class Sentinels {
  private others: readonly NodeAddress[] = [];
  private name: string | undefined;

  constructor(private readonly source: SourceAddress) {
    this.name = source.masterName;
  }

  async master(): Promise<NodeAddress> {
    let failure: unknown;
    for (const address of [this.source, ...(this.source.moreSentinels ?? []), ...this.others]) {
      try {
        return await asking({ ...address, user: undefined, password: '' }, (sentinel) => this.ask(sentinel));
      } catch (error) {
        if (!(error instanceof Unreachable)) throw error;
        failure ??= error;
      }
    }
    throw failure;
  }

  private async ask(sentinel: SourceLink): Promise<NodeAddress> {
    await this.logIn(sentinel);
    const rows = async (...argv: string[]): Promise<ReadonlyMap<string, Reply>[]> =>
      ((await sentinel.ask('SENTINEL', ...argv)) as readonly Reply[]).map(fieldsOf);
    const names = (await rows('MASTERS')).map((row) => String(row.get('name')));
    this.name ??= names.length === 1 ? names[0] : undefined;
    if (this.name === undefined || !names.includes(this.name))
      throw new Error(
        `the Sentinel ${nameOf(sentinel.address)} watches ${names.join(', ') || 'no master'}: the source must be ${SENTINEL_FORM}`,
      );
    const at = (host?: Reply, port?: Reply): NodeAddress => ({
      ...this.source,
      host: String(host),
      port: Number(port),
    });
    this.others = (await rows('SENTINELS', this.name)).map((row) => at(row.get('ip'), row.get('port')));
    return at(
      ...((await sentinel.ask('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', this.name)) as readonly Reply[]),
    );
  }

  /** Most Sentinels have no password, or that of their servers. */
  private async logIn({ link, address }: SourceLink): Promise<void> {
    const [pong] = await link.pipeline([['PING']]);
    if (!(pong instanceof Error && pong.message.startsWith('NOAUTH'))) return;
    const { user, password, sentinelPassword = password } = this.source;
    const tryAs = (name: string): Promise<Reply> => link.command('AUTH', name, sentinelPassword);
    await tryAs(user ?? 'default')
      .catch(() => tryAs('default'))
      .catch((error: Error) => {
        if (error instanceof Unreachable) throw error;
        throw new Error(
          `${nameOf(address)} refuses the login: its password belongs in ${SENTINEL_PASSWORD_VARIABLE}`,
        );
      });
  }
}
