import { clockMutants } from '../clocks/mutants.js';
import { longScriptMutants } from '../commands/long-script-mutants.js';
import { expiryMutants } from '../expiry/mutants.js';
import { tombstoneMutants } from '../expiry/tombstone-mutants.js';
import { growthMutants } from '../growth/mutants.js';
import { valueMutants } from '../large-values/mutants.js';
import { moveMutants } from '../moves/mutants.js';
import { prefixMutants } from '../prefixes/mutants.js';
import { queryMutants } from '../queries/mutants.js';
import { leaseMutants } from '../read-lease/mutants.js';
import { flushMutants } from '../rounds/flush-mutants.js';
import { roundMutants } from '../rounds/mutants.js';
import { searchMutants } from '../search/mutants.js';
import { shardMutants } from '../shards/mutants.js';
import { shortReadMutants } from '../short-reads/mutants.js';
import { tableCopyMutants } from '../table-copy/mutants.js';
import { shardFlushMutants } from '../transactions/flush-mutants.js';
import { transactionMutants } from '../transactions/mutants.js';
import { popMutants } from '../transactions/pop-mutants.js';
import { walkMutants } from '../walks/mutants.js';
import { blockingMutants } from './blocking-mutants.js';
import { collectionMutants } from './collection-mutants.js';
import { commandMutants } from './command-mutants.js';
import { contextMutants } from './context-mutants.js';
import { evictionMutants } from './eviction-mutants.js';
import { forgettingMutants } from './forgetting-mutants.js';
import { handoverMutants } from './handover-mutants.js';
import { healingMutants } from './healing-mutants.js';
import { laggingMutants } from './lagging-mutants.js';
import { largeMutants } from './large-mutants.js';
import { leadMutants } from './lead-mutants.js';
import { loadMutants } from './load-mutants.js';
import { logMutants } from './log-mutants.js';
import type { Mutant } from './mutant.js';
import { pageMutants, pageTroubleMutants } from './page-mutants.js';
import { quorumMutants } from './quorum-mutants.js';
import { registerMutants } from './register-mutants.js';
import { replicasMutants } from './replicas-mutants.js';
import { ringMutants } from './ring-mutants.js';
import { scriptMutants } from './script-mutants.js';
import { serviceMutants } from './service-mutants.js';
import { sicknessMutants } from './sickness-mutants.js';
import { snapshotMutants } from './snapshot-mutants.js';
import { streamMutants } from './stream-mutants.js';
import { unshardedMutants } from './unsharded-mutants.js';
import { userMutants } from './user-mutants.js';
import { versionMutants } from './version-mutants.js';

/** Every deliberate mistake, by its name. */
export const MUTANTS: ReadonlyMap<string, Mutant> = new Map(
  [
    quorumMutants,
    versionMutants,
    clockMutants,
    contextMutants,
    collectionMutants,
    streamMutants,
    blockingMutants,
    serviceMutants,
    laggingMutants,
    largeMutants,
    pageMutants,
    valueMutants,
    pageTroubleMutants,
    forgettingMutants,
    expiryMutants,
    tombstoneMutants,
    healingMutants,
    registerMutants,
    ringMutants,
    replicasMutants,
    scriptMutants,
    longScriptMutants,
    sicknessMutants,
    handoverMutants,
    loadMutants,
    leadMutants,
    logMutants,
    commandMutants,
    unshardedMutants,
    leaseMutants,
    shortReadMutants,
    tableCopyMutants,
    growthMutants,
    shardMutants,
    transactionMutants,
    popMutants,
    moveMutants,
    roundMutants,
    flushMutants,
    shardFlushMutants,
    evictionMutants,
    userMutants,
    queryMutants,
    searchMutants,
    walkMutants,
    snapshotMutants,
    prefixMutants,
  ]
    .flat()
    .map((mutant) => [mutant.name, mutant]),
);
