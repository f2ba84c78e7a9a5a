import type { Logger } from 'pino';
import type { Log } from '../cluster/environment.js';
import { LostClock, type Node } from '../cluster/node/index.js';
import {
  clusterLevelObjection,
  NEWEST_CLUSTER_LEVEL,
  setSlotPrefixes,
  shapeObjection,
} from '../cluster/ring/index.js';
import { RateLimitedLog } from '../cluster/transport/index.js';
import { hlcFromMs } from '../cluster/versions/index.js';
import { DamagedRow } from '../storage/records/index.js';
import { boundExpiredFields } from '../storage/values/index.js';
import { ServerAssembly } from './assembly.js';
import { commandTable, wrongRenames } from './commands/index.js';
import { clientsThatFit } from './connections/net/index.js';
import { openCertificates } from './connections/tls/index.js';
import { readRows } from './execution/node/index.js';
import { ConflictPolicies, loadPolicies, PolicyWatch, readModules } from './execution/policies/index.js';
import { BackoffLog } from './monitoring/observe/index.js';
import { type OpenDatabase, openBus, openDatabase, systemClock, wayOut } from './process/index.js';
import { configuredUsers } from './settings/acl/index.js';
import { commandBytes, SettingError, type Settings } from './settings/config/index.js';

/** A node that runs. */
export interface RunningServer {
  readonly port: number;
  /** 0 for a node alone: it does not listen for others. */
  readonly busPort: number;
  readonly node: Node;
  /** How long the start took. */
  readonly seconds: number;
  /** See `ServerAssembly.loaded`. */
  readonly loaded: Promise<void>;
  /** Answers what is under way, syncs, closes. */
  stop(): Promise<void>;
}

/**
 * The composition root: builds a node out of its parts and starts it. `exit` is called when a client asks for
 * SHUTDOWN, when the node is no member of its cluster any more, or when it cannot go on, `restart` when it
 * can only go on after a stop and another start.
 */
export async function startServer(
  settings: Settings,
  log: Logger,
  exit: (code: number, reason: string) => void,
  restart: (reason: string) => void,
): Promise<RunningServer> {
  const { values } = settings;
  const beganAt = performance.now();
  settings.protect();
  boundExpiredFields(() => commandBytes(settings.values));
  // A wrong user ends the start before anything is opened.
  configuredUsers(settings, commandTable());
  const wrong = wrongRenames(values.renameCommand);
  if (wrong.length > 0) throw new SettingError(wrong.join('; '));
  const fit = clientsThatFit(values.maxclients);
  if (fit < values.maxclients)
    log.warn(
      { maxclients: values.maxclients, fit },
      'the limit on open files is too low for maxclients, so this node accepts fewer clients (the field fit says how many): raise the limit with ulimit -n and restart the node, or lower maxclients',
    );
  const database = await openDatabase(settings, log);
  const { folder, engine } = database;
  try {
    return await assemble(settings, new BackoffLog(log, systemClock), exit, restart, database, beganAt);
  } catch (error) {
    const isLost = error instanceof LostClock;
    const isDamaged = error instanceof DamagedRow && !isLost;
    await engine.close();
    if (isDamaged) await folder.markDamaged(error.message);
    // Nothing was served, so the next start need not think that something was lost.
    if (!isLost) await folder.markClean();
    await folder.close();
    if (isLost)
      log.error(
        `${error.message}; only that timestamp was discarded, so no rebuild or other action is needed. The node is starting again, and treating recent writes on this disk as possibly lost, as a precaution`,
      );
    // The next time it is rebuilt, or goes by what is noted now.
    if (isLost || (isDamaged && values.rebuild)) return startServer(settings, log, exit, restart);
    throw isDamaged ? new Error(`${error.message}; ${wayOut(values.seeds.length === 0)}`) : error;
  }
}

/** Reads and checks what the node was and is to be, then makes its parts and starts them. */
async function assemble(
  settings: Settings,
  log: Log,
  exit: (code: number, reason: string) => void,
  restart: (reason: string) => void,
  database: OpenDatabase,
  beganAt: number,
): Promise<RunningServer> {
  const { values } = settings;
  setSlotPrefixes(values.slotPrefixes);
  const tls = openCertificates(settings, log, systemClock.now);
  const saved = await readRows(database.engine, hlcFromMs(systemClock.now() + values.maxClockDrift));
  const { ring } = saved.facts;
  const objection =
    ring &&
    (shapeObjection(ring, values) ??
      clusterLevelObjection(ring.clusterLevel, 'this node', NEWEST_CLUSTER_LEVEL));
  if (objection) throw new SettingError(objection);
  const limitedLog = new RateLimitedLog(log, systemClock);
  const policies = new ConflictPolicies(
    await loadPolicies(values.conflictPolicy),
    ({ pattern, policy }, text, facts) =>
      limitedLog.warn(`${text} ${pattern}`, { ...facts, pattern, policy }, text),
    () => performance.now(),
  );
  const modules = await readModules(values.conflictPolicy);
  const policyWatch = new PolicyWatch([settings.print('conflict-policy'), ...modules], log);
  const bus = await openBus(values, log, tls?.nodes, database.folder.nodeId, saved.facts);
  const server = new ServerAssembly({
    ...{ settings, log, exit, restart, database, saved, tls, policies, policyWatch, bus },
  });
  const port = await server.start();
  return {
    port,
    busPort: bus.port,
    node: server.cluster.node,
    seconds: (performance.now() - beganAt) / 1000,
    loaded: server.loaded,
    stop: () => server.stop(),
  };
}
