import { LeaderRowCatchUp } from '../../../cluster/consensus/leader/catch-up.js';
import { PointInTimeKeyScan } from '../../../cluster/keyspace/keys-of-moment.js';
import { ClusterKeyspace } from '../../../cluster/keyspace/keyspace.js';
import { LocalKeyspace } from '../../../cluster/keyspace/local-keyspace.js';
import { PointInTimeReads } from '../../../cluster/keyspace/moments/cluster-moments.js';
import { PointInTimeReadAttempt } from '../../../cluster/keyspace/moments/moment-try.js';
import { PointInTimeReadValidator } from '../../../cluster/keyspace/moments/share-watches.js';
import { LongRunKeyLocks } from '../../../cluster/replication/holds/holds.js';
import {
  KeyClaimMode,
  KeyClaimSet,
  makeWholeShardClaim,
  TransactionPartQueue,
} from '../../../cluster/transactions/index.js';
import {
  type CrossShardTransaction,
  CrossShardTransactionDriver,
} from '../../../cluster/transactions/sender.js';
import { around, inScene, type Mutant, replace, replaceGetter } from '../mutants/mutant.js';
import {
  keylessScript,
  longReaderBesideWalk,
  movedLink,
  waiterAmongWalks,
  writeBesideWalks,
} from '../transactions/placed-reads.js';
import {
  expiryBetweenShares,
  lapsedHold,
  walksOfHalfRun,
  writesBetweenShares,
  writesUnderHold,
} from './moment-scenes.js';
import { judgedListings, judgedListingsOfShards, keysBesideRenames, leaderBehind } from './scenes.js';

/** Changes each transaction before its sender starts it. */
const withTransactions = (change: (transaction: CrossShardTransaction) => CrossShardTransaction) => () =>
  around<CrossShardTransactionDriver, [CrossShardTransaction, unknown]>(
    CrossShardTransactionDriver.prototype,
    'start',
    (_, start, one, done) => start(change(one), done),
  );

/** Leaves out the claims that `isDropped`. */
const withoutClaims = (isDropped: (claim: number) => boolean) =>
  withTransactions((transaction) => ({
    ...transaction,
    parts: transaction.parts.map((part) => ({
      ...part,
      claims: part.claims.filter((claim) => !isDropped(claim)),
    })),
  }));

const withoutShardClaims = withoutClaims((claim) => claim === makeWholeShardClaim(KeyClaimMode.Reads));

/** Deliberate bugs in the walks of the keyspace. */
export const walkMutants: readonly Mutant[] = [
  inScene('walks: any replica', 'a walk at the default level asks one replica', judgedListings, () =>
    around(ClusterKeyspace.prototype, 'ofLeaders', (self: ClusterKeyspace) => self.ofReplicas),
  ),
  inScene('walks: no catch-up', 'a new leader walks before it has every write', leaderBehind('auto'), () =>
    replace(LeaderRowCatchUp.prototype, 'isDone', () => () => true),
  ),
  inScene('walks: no moment', 'KEYS takes each page as it finds it', keysBesideRenames, () =>
    replace(PointInTimeKeyScan.prototype, 'pass', () => (_: number, keys: readonly string[]) => keys),
  ),
  inScene('walks: many moments', 'each shard is listed at its own moment', judgedListingsOfShards, () =>
    replaceGetter(PointInTimeReads.prototype, 'areOffered', () => false),
  ),
  inScene('walks: one look', 'a walk trusts its first look', writesBetweenShares('KEYS *new'), () =>
    replace(
      PointInTimeReadAttempt.prototype,
      'check',
      () => (_: unknown, __: string, done: (is: boolean) => void) => done(true),
    ),
  ),
  inScene('walks: queued parts', 'a walk ignores the queued parts', walksOfHalfRun, () =>
    replace(
      PointInTimeReadValidator.prototype,
      'queuedParts',
      () => (_: unknown, __: unknown, done: (ids: string[]) => void) => done([]),
    ),
  ),
  inScene('walks: early scan', 'a scan does not wait for queued parts', walksOfHalfRun, () =>
    replace(PointInTimeReadValidator.prototype, 'behindParts', () => (_: unknown, run: () => void) => run()),
  ),
  inScene('walks: unseen expiry', 'an expiry is no change', expiryBetweenShares, () =>
    around<LocalKeyspace, unknown[]>(LocalKeyspace.prototype, 'size', (_, size, ...args) =>
      size(...args.with(3, 0)),
    ),
  ),
  inScene('walks: open hold', 'a hold lets writers pass', writesUnderHold, withoutShardClaims),
  inScene('walks: lapsed hold', 'a hold counts although the shards have ended it', lapsedHold, () =>
    replace(
      CrossShardTransactionDriver.prototype,
      'again',
      () => (attempt: { done(answers: string[]): void }) => attempt.done([]),
    ),
  ),
  inScene('walks: unclaimed', "a transaction's walk claims no key", writeBesideWalks, withoutShardClaims),
  inScene('walks: early waiter', "a waiting write runs among a part's walks", waiterAmongWalks, () =>
    replace(TransactionPartQueue.prototype, 'putFirst', () => () => {}),
  ),
  inScene('walks: kept turn', 'a long read stays one during its check', longReaderBesideWalk, () =>
    around<LongRunKeyLocks, [{ operation: { suspension: unknown } }]>(
      LongRunKeyLocks.prototype,
      'releaseSoon',
      (_, release, one) => (one.operation.suspension === null ? release(one) : undefined),
    ),
  ),
  inScene(
    'walks: unapproved',
    'a script gets no copies beyond its first stray key',
    movedLink,
    withTransactions(({ approve, ...rest }) => rest),
  ),
  inScene('walks: unguarded', "a script's keys may change after its trial", movedLink, () =>
    around<KeyClaimSet, [number]>(KeyClaimSet.prototype, 'add', (_, add, claim) =>
      add(claim % 4 >= KeyClaimMode.Guards ? claim - KeyClaimMode.Guards : claim),
    ),
  ),
  inScene(
    'walks: no slot',
    'a script without keys claims no slot',
    keylessScript,
    withoutClaims((claim) => claim % 2 ** 22 < 4),
  ),
];
