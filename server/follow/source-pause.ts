import { setTimeout as wait } from 'node:timers/promises';
import type { NodeAddress } from '../operator/index.js';
import { isWatched } from './sentinels.js';
import { nameOf } from './source-address.js';
import { asking, SourceLink } from './source-link.js';

const LOOK_EVERY_MS = 10;
/** Replicas get so many looks to take their master's last writes before they pause: the importer may follow one. */
const MOST_LOOKS = 30;

interface Standby {
  readonly master: SourceLink;
  readonly replica: SourceLink;
}

/**
 * Holds the writers of the source. Sentinels take a paused master for dead, and a Redis Cluster replaces a master that
 * is shut down. So in both, the replicas pause too: a pause outlasts a promotion.
 */
export class SourcePause {
  private constructor(
    private readonly masters: readonly SourceLink[],
    private readonly standbys: readonly Standby[],
  ) {}

  /** Pauses nothing yet. Rejects if a replica that may be promoted cannot be paused. */
  static async of(masters: readonly SourceLink[], isCluster: boolean): Promise<SourcePause> {
    const standbys: Standby[] = [];
    for (const master of masters) {
      if (!isCluster && (await isWatched(master)) === false) continue;
      for (const address of await replicasOf(master)) {
        const replica = await openReplica(address).catch(({ message }: Error) => {
          const [who, way] = isCluster
            ? ['The cluster', 'Stop that replica']
            : [
                'A Sentinel',
                'Stop that replica, or send SENTINEL REMOVE with the name of the master to every Sentinel',
              ];
          throw new Error(
            `the replica ${nameOf(address)} cannot be paused: ${message}. ${who} could promote it, and its writes would be lost. ${way}, and run this command again`,
          );
        });
        standbys.push({ master, replica });
      }
    }
    return new SourcePause(masters, standbys);
  }

  get replicaNames(): string[] {
    return this.standbys.map(({ replica }) => nameOf(replica.address));
  }

  /** Rejects if a failover has come first. */
  async hold(ms: number): Promise<void> {
    const pause = (server: SourceLink): Promise<unknown> =>
      server.ask('CLIENT', 'PAUSE', String(ms), 'WRITE');
    await Promise.all(this.masters.map(pause));
    await Promise.all(
      this.standbys.map(async ({ master, replica }) => {
        const end = await master.replication();
        for (let look = 0; look < MOST_LOOKS && (await replica.replication()).offset < end.offset; look++)
          await wait(LOOK_EVERY_MS);
        await pause(replica);
        if ((await replica.replication()).isMaster)
          throw new Error(`${nameOf(replica.address)} has become a master`);
      }),
    );
  }

  /** Lifts the pause over new connections, since the others may be what has failed. Says how that went. */
  async lift(): Promise<string> {
    const left: string[] = [];
    // Masters first, so that no Sentinel finds a live replica beside a dead master.
    for (const servers of [this.masters, this.standbys.map(({ replica }) => replica)])
      await Promise.all(
        servers.map(({ address }) =>
          asking(address, (server) => server.ask('CLIENT', 'UNPAUSE')).catch(() =>
            left.push(nameOf(address)),
          ),
        ),
      );
    return left.length === 0
      ? 'the source takes writes again'
      : `send CLIENT UNPAUSE to ${left.join(' and ')}`;
  }
}

/** An importer has the port 0. */
async function replicasOf(master: SourceLink): Promise<NodeAddress[]> {
  const lines = (await master.replication()).text.matchAll(/^slave\d+:ip=([^,]+),port=([1-9]\d*)/gm);
  return Array.from(lines, ([, host, port]) => ({ ...master.address, host, port: Number(port) }));
}

async function openReplica(address: NodeAddress): Promise<SourceLink> {
  const replica = await SourceLink.open(address);
  if ((await replica.replication()).isMaster) throw new Error('the server at this address is a master');
  return replica;
}
