import { PaxosRegisters } from '../../../cluster/consensus/registers.js';
import { CachedReads } from '../../../cluster/consensus/short-reads/cached-reads.js';
import { FollowerReadChecks } from '../../../cluster/consensus/short-reads/read-checks.js';
import { Coordinator } from '../../../cluster/replication/index.js';
import {
  type KeyClaim,
  KeyClaimMode,
  type SendTransactionStep,
  TransactionPartQueue,
  TransactionSequencer,
  TransactionStepStatus,
  WALK_GUARD,
} from '../../../cluster/transactions/index.js';
import type { KeyClaimingRequest } from '../../../cluster/transactions/part-queue.js';
import { TransactionRecovery } from '../../../cluster/transactions/recovery.js';
import {
  type CrossShardTransaction,
  CrossShardTransactionDriver,
} from '../../../cluster/transactions/sender.js';
import { CrossShardRun } from '../../../server/execution/exec/across-shards/across-run.js';
import { BorrowedReads } from '../../../server/execution/exec/across-shards/mixed-batch.js';
import {
  PrepareSubtransactionRequest,
  SubtransactionRunner,
} from '../../../server/execution/exec/across-shards/part-run.js';
import { CrossShardPipeline } from '../../../server/execution/exec/index.js';
import { around, inScene, type Mutant, replace, replaceGetter, type Undo } from '../mutants/mutant.js';
import {
  expiryAfterConfirmation,
  expiryBetweenStores,
  overtakenAfterConfirmation,
  searchAfterConfirmation,
  walkAfterConfirmation,
  writtenAfterLoan,
} from './mixed-batch-scenes.js';
import { conditionAfterChance } from './placed-reads.js';
import {
  borrowedAroundTransfer,
  DEATHS,
  expiringWatch,
  halfRun,
  lateSenderDies,
  overtakingRun,
  partAcrossSplit,
  queuedBeforeStored,
  readAroundTransfer,
  senderFails,
  unstoredPart,
  waitingRead,
  writeSkew,
} from './scenes.js';
import { sharedConnections } from './shared-connections.js';

const named = (name: string): string => `transactions: ${name}`;

/** Takes the guard against walks from the parts that have it, and changes their other claims. */
const withClaimsOfBatches = (change: (claim: KeyClaim) => KeyClaim): Undo =>
  around<object, [CrossShardTransaction, () => void]>(
    CrossShardTransactionDriver.prototype,
    'start',
    (_, start, transaction, done) => {
      const parts = transaction.parts.map((part) => ({
        ...part,
        claims: part.claims.filter((claim) => claim !== WALK_GUARD).map(change),
      }));
      start(transaction.givesWay ? { ...transaction, parts } : transaction, done);
    },
  );

export const transactionMutants: readonly Mutant[] = [
  ...(['math.random', 'SPOP'] as const).map((by) =>
    inScene(named(`new ${by}`), 'a part draws anew after its trial', conditionAfterChance(by), () =>
      replaceGetter(Object.getPrototypeOf(SubtransactionRunner.prototype), 'draws', () => undefined),
    ),
  ),
  inScene(named('ordered early'), 'a transaction is ordered before its parts are stored', unstoredPart, () =>
    around<{ send: SendTransactionStep }, []>(
      CrossShardTransactionDriver.prototype,
      'start',
      (self, start, ...args) => {
        const { send } = self;
        self.send = (shard, step, done) => {
          if (step.kind !== 'store') return send(shard, step, done);
          send(shard, step, () => {});
          done(`${TransactionStepStatus.Done}0,0`);
        };
        start(...args);
      },
    ),
  ),
  inScene(named('any order'), 'parts run as their steps arrive', overtakingRun, () =>
    around<TransactionPartQueue, [KeyClaimingRequest]>(
      TransactionPartQueue.prototype,
      'isBehind',
      (_, isBehind, request) => (request.partStep?.kind === 'run' ? false : isBehind(request)),
    ),
  ),
  inScene(named('no waiting'), 'a command does not wait for queued parts', halfRun, () =>
    replace(TransactionPartQueue.prototype, 'enter', () => () => {}),
  ),
  inScene(named('no standing'), 'a later command overtakes one that waits', waitingRead, () =>
    around<{ index: { remove(place: object): void } }, [KeyClaimingRequest, object]>(
      TransactionPartQueue.prototype,
      'occupy',
      (self, occupy, request, place) => {
        occupy(request, place);
        self.index.remove(place);
      },
    ),
  ),
  inScene(named('leased read'), 'a read under the lease ignores queued parts', halfRun, () =>
    replace(PaxosRegisters.prototype, 'delaysRead', () => () => false),
  ),
  inScene(named('unchecked read'), 'no leader confirms a quorum read', halfRun, () =>
    replace(Coordinator.prototype, 'isBeingChecked', () => () => false),
  ),
  inScene(named('one look'), 'a read of several shards trusts its first look', readAroundTransfer, () =>
    replace(CrossShardRun.prototype, 'areUnchanged', () => () => true),
  ),
  inScene(named('unconfirmed loan'), 'borrowed records are not confirmed', borrowedAroundTransfer, () =>
    replace(FollowerReadChecks.prototype, 'isSame', () => () => true),
  ),
  inScene(
    named('loan without mark'),
    'a flush goes unnoticed between a loan and its confirmation',
    (seed) => borrowedAroundTransfer(seed, true),
    () => replaceGetter(CachedReads.prototype, 'mark', () => 0),
  ),
  inScene(
    named('no recovery'),
    'a part waits for a dead sender',
    (seed) => senderFails(seed, DEATHS[3], 'crash'),
    () => replace(TransactionRecovery.prototype, 'recover', () => () => {}),
  ),
  inScene(named('revocable'), 'a transaction that was given up is ordered after all', lateSenderDies, () =>
    around<TransactionSequencer, [object]>(
      TransactionSequencer.prototype,
      'resolve',
      (_, resolve, question) => resolve({ ...question, overdue: [] }),
    ),
  ),
  inScene(named('no guards'), 'a watcher is stored beside a writer of its keys', writeSkew, () =>
    replace(TransactionPartQueue.prototype, 'objectsTo', () => () => false),
  ),
  inScene(named('expired guard'), 'a watched key expires after its check', expiringWatch, () =>
    around<{ keyTimes: unknown }, []>(SubtransactionRunner.prototype, 'dropEffects', (self, dropEffects) => {
      dropEffects();
      self.keyTimes = undefined;
    }),
  ),
  inScene(
    named('loose pipeline'),
    "a connection's commands go to their shards at once",
    queuedBeforeStored,
    () => replace(CrossShardPipeline.prototype, 'takes', () => () => false),
  ),
  inScene(
    named('unconfirmed batch'),
    "a batch's reads are not confirmed behind its storing",
    writtenAfterLoan,
    () =>
      around<BorrowedReads, [(areLatest: boolean) => void]>(
        BorrowedReads.prototype,
        'confirm',
        (_, confirm, verdict) => {
          const undo = replace(
            FollowerReadChecks.prototype,
            'confirm',
            () => (_, done: (areSame: boolean) => void) => done(true),
          );
          confirm(verdict);
          undo();
        },
      ),
  ),
  ...(
    [
      [
        'unguarded batch',
        'the writes of a batch with borrowed reads have no guards',
        overtakenAfterConfirmation,
      ],
      ['unguarded batches', 'the same, in a random run', sharedConnections],
    ] as const
  ).map(([name, mistake, scene]) =>
    inScene(named(name), mistake, scene, () =>
      withClaimsOfBatches((claim) => claim - ((claim % 4) & KeyClaimMode.Guards)),
    ),
  ),
  ...Object.entries({
    walk: walkAfterConfirmation,
    search: searchAfterConfirmation,
    expiry: expiryAfterConfirmation,
  }).map(([name, scene]) =>
    inScene(
      named(`batch and ${name}`),
      'the parts of a batch with borrowed reads lack their mark',
      scene,
      () => withClaimsOfBatches((claim) => claim),
    ),
  ),
  inScene(
    named('batch and near expiry'),
    'a batch guards a key that is about to expire',
    expiryBetweenStores,
    () => replace(PrepareSubtransactionRequest.prototype, 'expiringHolds', () => () => []),
  ),
  inScene(named('split'), 'shards split although they have parts', partAcrossSplit, () =>
    replaceGetter(TransactionRecovery.prototype, 'hasParts', () => false),
  ),
];
