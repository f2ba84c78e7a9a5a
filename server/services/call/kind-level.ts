import type { Kind } from '../../../storage/values/index.js';
import { Refusal } from '../../protocol/resp/index.js';
import { typeOfKind } from '../data-types/index.js';
import type { ServerContext } from './server-call.js';

/** Throws a `Refusal` if a member of the cluster may be too old to read this kind. */
export function expectKind(server: Pick<ServerContext, 'topology'>, number: Kind): void {
  const { kind, noun } = typeOfKind(number);
  const { clusterLevel } = server.topology()!;
  if (clusterLevel < kind.clusterLevel)
    throw new Refusal(
      `ERR ${noun} needs cluster level ${kind.clusterLevel}, and the cluster is at level ${clusterLevel}: upgrade all nodes first`,
    );
}
