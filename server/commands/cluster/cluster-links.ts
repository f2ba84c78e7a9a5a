import { topologyRow } from './cluster-row.js';

/**
 * CLUSTER LINKS. One connection per peer carries both directions. It is reported as `to` if this node opened
 * it, and as `from` otherwise.
 */
export const clusterLinks = topologyRow(
  {
    name: 'cluster|links',
    since: '7.0.0',
    summary: 'Describes the connections to other nodes',
    complexity: 'O(N) for N nodes',
  },
  ({ reply, server }, { nodes }) => {
    const links = server.links();
    reply.array(links.length);
    for (const { peer, dialled, sinceMs, queuedBytes } of links) {
      reply.map(6);
      const texts = ['direction', dialled ? 'to' : 'from', 'node', nodes[peer].id, 'create-time'];
      for (const text of texts) reply.bulk(text);
      reply.integer(sinceMs);
      for (const text of ['events', queuedBytes > 0 ? 'rw' : 'r', 'send-buffer-allocated']) reply.bulk(text);
      reply.integer(queuedBytes);
      reply.bulk('send-buffer-used');
      reply.integer(queuedBytes);
    }
  },
);
