import {
  areClusterLevels,
  type ClusterLevels,
  isLine,
  isWeight,
  type Line,
  type Member,
  type Sharding,
  UNNAMED_CLUSTER_LEVEL,
} from '../ring/index.js';

/** What nodes tell each other when they meet, and whenever it changes. */
export interface Greeting {
  readonly nodeId: string;
  readonly incarnation: number;
  /** Which start of its data folder this is, and a number by chance for it: see `process-starts.ts`. */
  readonly life: number;
  readonly boot: number;
  /** The mark of its data folder, and whether it is old and being cleaned: see `folder-marks.ts`. */
  readonly mark?: number | undefined;
  readonly cleaning?: boolean | undefined;
  /** The sender's clock when it wrote this, Unix ms. */
  readonly clock: number;
  readonly busAddress: string;
  readonly clientAddress: string;
  readonly rack: string;
  readonly weight: number;
  /** What it wants of a new cluster. */
  readonly sharding?: Sharding | undefined;
  /** What must be equal in the whole cluster. */
  readonly shared: Readonly<Record<string, string | number>>;
  /** Its ring names N. Then `shared.replicas` is only a setting that nobody goes by, and may differ. */
  readonly hasReplicas?: boolean;
  /** Bus addresses of all members this node knows of, sorted; once there is a ring, of some of those in it. */
  readonly addresses: readonly string[];
  /** For this node the cluster has formed: it answers requests from now on. Before, it cannot. */
  readonly formed: boolean;
  /** It stops: it still answers what it was asked, and shall be asked nothing more. */
  readonly stopping?: boolean;
  /** It coordinates all slots that it is a replica of (`cluster/handover`). */
  readonly preferred?: boolean;
  /** Its disk is new or restored. It has yet to recover its `votes`, or its `data` as well. */
  readonly lacks?: 'data' | 'votes' | undefined;
  /** The newest line of succession that it knows. */
  readonly line?: Line;
  /** Its folder is new, and has files of a Redis that are not loaded yet. */
  readonly loads?: boolean | undefined;
  /** Of the ring it goes by; 0: of none yet. */
  readonly epoch: number;
  /** Which cluster that is: made of the names in its first ring; '' while there is none. */
  readonly cluster: string;
  readonly levels: ClusterLevels;
}

/** In the greeting of a node that does not know yet by which of the seeds it goes. */
export const UNKNOWN_ADDRESS = '';

/** The member that a node is to be, as it says. */
export function memberOf(greeting: Greeting): Member {
  return {
    name: greeting.busAddress,
    tokens: greeting.busAddress,
    nodeId: greeting.nodeId,
    busAddress: greeting.busAddress,
    clientAddress: greeting.clientAddress,
    rack: greeting.rack,
    weight: greeting.weight,
  };
}

/** A greeting as it is sent, every char of it one byte: a rack may be named in any script. */
export function greetingText(greeting: Greeting): string {
  const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(greeting).replace(/[\u0080-\uffff]/g, escaped);
}

/** A greeting that another node sent; undefined when it is none. */
export function parseGreeting(text: string): Greeting | undefined {
  let value: Partial<Greeting> | null;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null) return undefined;
  const strings = [value.nodeId, value.busAddress, value.clientAddress, value.rack, value.cluster];
  if (strings.some((text) => typeof text !== 'string')) return undefined;
  if (
    [value.incarnation, value.life, value.boot, value.clock].some((number) => !Number.isSafeInteger(number))
  )
    return undefined;
  if (typeof value.formed !== 'boolean' || !Number.isSafeInteger(value.epoch)) return undefined;
  if (!isWeight(value.weight)) return undefined;
  if (value.line !== undefined && !isLine(value.line)) return undefined;
  if (!Array.isArray(value.addresses) || value.addresses.some((one) => typeof one !== 'string'))
    return undefined;
  if (typeof value.shared !== 'object' || value.shared === null) return undefined;
  const { levels = { current: UNNAMED_CLUSTER_LEVEL, supported: UNNAMED_CLUSTER_LEVEL } } = value;
  return areClusterLevels(levels) ? ({ ...value, levels } as Greeting) : undefined;
}
