import type { ServerCall, ServerCommandSpec } from '../../execution/call/index.js';
import { NO_KEYS } from '../../execution/table/index.js';
import type { InfoSections } from '../../monitoring/info/index.js';

/** INFO shows these sections only if they are requested by name, or with `all` or `everything`. */
const EXTRA_SECTIONS = new Set(['commandstats', 'latencystats']);
const EVERYTHING = new Set(['all', 'everything']);

export const infoCommand: ServerCommandSpec = {
  name: 'info',
  arity: -1,
  flags: ['loading', 'stale'],
  keys: NO_KEYS,
  since: '1.0.0',
  group: 'server',
  summary: 'Reports the state and the counters of this node',
  complexity: 'O(1)',
  syntax: 'INFO [section [section ...]]',
  extraCategories: ['@dangerous'],
  run(call) {
    const { argv, reply, server, client } = call;
    const asked = argv.slice(1).map((name) => name.toLowerCase());
    const all = asked.some((name) => EVERYTHING.has(name));
    const usual = asked.length === 0 || asked.includes('default');
    const parts: string[] = [];
    const sections = seenBy(client.db, server.infoSections());
    for (const title of Object.keys(sections)) {
      const name = title.toLowerCase();
      if (!all && !asked.includes(name) && !(usual && !EXTRA_SECTIONS.has(name))) continue;
      const fields =
        title === 'Replication' ? { ...sections[title], ...replicaFields(call) } : sections[title];
      const lines = Object.entries(fields).map(([field, value]) => `${field}:${value}\r\n`);
      parts.push(`# ${title}\r\n${lines.join('')}`);
    }
    reply.verbatim('txt', parts.join('\r\n'));
  },
};

function replicaFields({ server, client, argv }: ServerCall): InfoSections[string] {
  const link = server.roles.linkFor(client);
  // A load balancer may share its host with a client for which this node poses as a replica. Its health check
  // names an INFO section and client libraries name none, so a healthy node poses only if no section is
  // named.
  if (link === undefined || (link.isUp && argv.length > 1)) return {};
  return {
    role: 'slave',
    master_host: link.host,
    master_port: link.port,
    master_link_status: link.isUp ? 'up' : 'down',
    slave_read_only: 0,
  };
}

/**
 * Reports `cluster_enabled:0` to a client that has selected a database other than 0. A Redis Cluster has only
 * database 0, so this is not a cluster client. Some clients, such as redis-commander, would otherwise switch
 * to cluster mode and database 0.
 */
function seenBy(db: number, sections: InfoSections): InfoSections {
  return db === 0 ? sections : { ...sections, Cluster: { cluster_enabled: 0 } };
}
