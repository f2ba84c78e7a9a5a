import type { Log } from '../../cluster/environment.js';
import type { SavedFacts } from '../../cluster/node/index.js';
import {
  hasDuplicateNode,
  PulseThread,
  TcpTransport,
  type TcpTransportOptions,
} from '../../cluster/transport/index.js';
import { onWork } from '../../storage/values/index.js';
import { SettingError, type SettingValues } from '../settings/config/index.js';
import { announcedHost, busPortOf } from './own-address.js';
import { systemClock, systemRandom } from './system.js';

/** How this node is reached by others, and reaches them. */
export interface Bus {
  readonly transport: TcpTransport;
  readonly pulses: PulseThread;
  /** It has met nobody and was told of nobody: it does not listen for others. */
  readonly alone: boolean;
  /** The host by which others and clients know it. */
  readonly host: string;
  /** 0 for a node alone. */
  readonly port: number;
}

/**
 * Listens for other nodes, if there are to be any. Rejects where this node runs already on a copy of its data
 * folder.
 */
export async function openBus(
  values: SettingValues,
  log: Log,
  tls: TcpTransportOptions['tls'],
  nodeId: string,
  { ring }: SavedFacts,
): Promise<Bus> {
  const options: TcpTransportOptions = {
    nodeId,
    secret: values.clusterSecret,
    clock: systemClock,
    random: systemRandom,
    log,
    limits: {
      heartbeatMs: values.heartbeatInterval,
      heartbeatTimeoutMs: values.heartbeatTimeout,
      maxFrameBytes: values.busMaxFrameBytes,
    },
    tls,
  };
  const transport = new TcpTransport(options);
  // What others know it by it goes on listening to, whatever seeds are given now.
  const hasMet = ring?.members.some(({ busAddress }) => !busAddress.endsWith(':0')) === true;
  const alone = values.seeds.length === 0 && !hasMet;
  if (!alone && values.clusterSecret === '')
    throw new SettingError(
      'cluster-secret is empty, so this node cannot start: it is a member of a cluster, and needs the same secret as the other members',
    );
  const port = alone ? 0 : await transport.listen(values.host, busPortOf(values));
  const ownName = ring?.members.find((member) => member.nodeId === nodeId)?.name;
  if (!alone && ownName !== undefined && (await hasDuplicateNode(ownName, options)))
    throw new Error(
      `the start was refused: a node with the same ID is already running at ${ownName}, and ${values.dir} is a copy of its data folder: to add a node, use an empty folder`,
    );
  const pulses = new PulseThread(options, transport.boot, values.hangTimeout);
  onWork(pulses.countWork);
  return { transport, pulses, alone, host: announcedHost(values, alone), port };
}
