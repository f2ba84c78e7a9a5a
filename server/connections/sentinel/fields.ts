// The fields with which Redis Sentinel describes an instance, in Sentinel's order. RingKV reports Sentinel's
// internal timers and offsets as 0.
import { majority } from '../../../cluster/ring/index.js';
import { addressOf, type Instance, otherSentinelsIn, replicasIn, type View } from './view.js';

export type Fields = Readonly<Record<string, string | number>>;

/** The approximate time after which a silent member counts as down, in ms. It is only reported to clients. */
const DOWN_AFTER_MS = 1000;
/** Redis Sentinel's default for `failover-timeout`. It is only reported to clients. */
const FAILOVER_TIMEOUT_MS = 180_000;

function common(name: string, kind: string, { host, port, id, isUp }: Instance): Fields {
  return {
    name,
    ip: host,
    port,
    runid: id,
    flags: isUp ? kind : `s_down,${kind},disconnected`,
    'link-pending-commands': 0,
    'link-refcount': 1,
    'last-ping-sent': 0,
    'last-ok-ping-reply': 0,
    'last-ping-reply': 0,
    ...(!isUp && { 's-down-time': 0 }),
    'down-after-milliseconds': DOWN_AFTER_MS,
    ...(kind !== 'sentinel' && { 'info-refresh': 0, 'role-reported': kind, 'role-reported-time': 0 }),
  };
}

export function primaryFields(view: View, name: string, epoch: number): Fields {
  return {
    ...common(name, 'master', { ...view.primary, isUp: true }),
    'config-epoch': epoch,
    'num-slaves': replicasIn(view).length,
    'num-other-sentinels': otherSentinelsIn(view).length,
    quorum: majority(view.instances.length),
    'failover-timeout': FAILOVER_TIMEOUT_MS,
    'parallel-syncs': 1,
  };
}

export function replicaFields({ primary }: View, replica: Instance): Fields {
  return {
    ...common(addressOf(replica), 'slave', replica),
    'master-link-down-time': 0,
    'master-link-status': replica.isUp ? 'ok' : 'err',
    'master-host': primary.host,
    'master-port': primary.port,
    'slave-priority': replica.priority,
    'slave-repl-offset': 0,
    'replica-announced': 1,
  };
}

export function sentinelFields(sentinel: Instance): Fields {
  return {
    ...common(sentinel.id, 'sentinel', { ...sentinel, port: sentinel.sentinelPort! }),
    'last-hello-message': 0,
    'voted-leader': '?',
    'voted-leader-epoch': 0,
  };
}
