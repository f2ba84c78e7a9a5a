import { table, whole } from '../report.js';
import { WORK } from './clusters.js';
import type { Cost } from './cost.js';

export const AT_LEADER = 'at the leader';
export const IDLE = 'idle';

/** One load on one size of a system. Idle nodes have `IDLE` as their clients and their load. */
export interface Measurement extends Cost {
  readonly system: string;
  readonly nodes: number;
  readonly clients: string;
  readonly load: string;
}

const counts = ({ work }: Cost, digits: number, ...names: readonly (typeof WORK)[number][]): string =>
  names.map((name) => work[WORK.indexOf(name)]?.toFixed(digits)).join(' / ');

const COSTS: readonly [title: string, clients: string, load: string, cell: (cost: Cost) => string][] = [
  ['routed `SET`: µs of the busiest thread', 'routing', 'SET', ({ busiest }) => whole(busiest)],
  [
    'routed `SET`: rounds / messages / syncs',
    'routing',
    'SET',
    (cost) => counts(cost, 3, 'rounds', 'messages', 'syncs'),
  ],
  [
    'routed `GET`: leased reads / messages',
    'routing',
    'GET',
    (cost) => counts(cost, 3, 'leased reads', 'messages'),
  ],
  ['plain `SET`: µs of all nodes', 'plain', 'SET', ({ all }) => whole(all)],
  ['plain `GET`: µs of all nodes', 'plain', 'GET', ({ all }) => whole(all)],
  [
    "an idle node's second: ms / messages",
    IDLE,
    IDLE,
    (cost) => `${whole(cost.all / 1000)} / ${counts(cost, 0, 'messages')}`,
  ],
];

/** Whether these kinds of clients and loads give every row about requests in the table of costs. */
export function coversCosts(kinds: readonly string[], loads: readonly string[]): boolean {
  return COSTS.every(([, kind, load]) => load === IDLE || (kinds.includes(kind) && loads.includes(load)));
}

/** The measurements of a run, in which each system begins with its smallest size. */
export class GrowthSummary {
  private readonly all: Measurement[] = [];

  /** Returns the same measurement of the smallest size. */
  add(one: Measurement): Cost {
    this.all.push(one);
    return this.series(one.system, one.clients, one.load)[0];
  }

  /** The multiples of all systems, and the costs of the first. */
  tables(): string {
    const [sizes, systems] = [this.distinct('nodes'), this.distinct('system')];
    const loads = this.distinct('load').filter((load) => load !== IDLE);
    const multiples = systems.flatMap((system) =>
      ['routing', 'plain']
        .filter((clients) => this.series(system, clients, loads[0]).length > 1)
        .map((clients) => [
          `${system}, ${clients} clients`,
          ...loads.map((load) => this.multiples(system, clients, load)),
        ]),
    );
    const costs = COSTS.map(([title, clients, load, cell]) => [
      title,
      ...this.series(systems[0], clients, load).map(cell),
    ]);
    return [
      table([`${sizes.slice(1).join(' / ')} nodes`, ...loads], multiples),
      table([`${systems[0]}, for one request`, ...sizes.map((size) => `${size} nodes`)], costs),
    ].join('\n\n');
  }

  private multiples(system: string, clients: string, load: string): string {
    const [base, ...larger] = this.series(system, clients, load);
    return larger.map(({ busiest }) => (base.busiest / busiest).toFixed(2)).join(' / ');
  }

  /** Clients at the leader of an unsharded cluster stand for both kinds of clients. */
  private series(system: string, clients: string, load: string): Measurement[] {
    return this.all.filter(
      (one) => one.system === system && one.load === load && [clients, AT_LEADER].includes(one.clients),
    );
  }

  private distinct<Field extends keyof Measurement>(field: Field): Measurement[Field][] {
    return [...new Set(this.all.map((one) => one[field]))];
  }
}
