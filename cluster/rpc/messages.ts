/**
 * Every message between nodes, with its number on the wire: frozen. Bodies are written and read beside their handlers; all
 * strings are latin1 with a u32 length, all numbers big endian.
 *
 * Reserved, because released versions have used them: 55, 56, 58, 65, 67, 68 and 70.
 */
export const Message = {
  /** group:u32 epoch:u32 db:u8 slot:u16 key record -- one record of a write group. */
  Write: 1,
  /** group:u32 records:u32 -- the group is whole: commit and acknowledge it. */
  WriteEnd: 2,
  /** group:u32 ok:u8 -- more than 1: see `WriteAnswer`. */
  WriteAck: 3,
  /** request:u32 epoch:u32 want:u8 db:u8 slot:u16 key -- `Want` in `replication/reads/read-answer.ts` */
  Read: 4,
  /** request:u32 a:u32 b:u32 -- the digest of what this replica has. */
  ReadDigest: 5,
  /** request:u32 record (empty: none) */
  ReadRecord: 6,
  /** request:u32 damaged:u8 -- this replica cannot answer; with 1, since its copy is damaged: nobody will ever read it again. */
  ReadFailed: 7,
  /** db:u8 slot:u16 key record -- a newer record for a stale replica; not acknowledged. */
  Repair: 8,
  /**
   * request:u32 sent:u32 budget:u32 payload -- a command for its coordinator (see `calls.ts`); the payload is the server's. Of a step (`steps.ts`) there
   * follow journal:f64 number:u32 after:u32 floor:u32 isRetry:u8, and in a sharded cluster kind:u8 (1: in order, 2: lone).
   */
  Forward: 9,
  /** request:u32 payload -- none: declined, see `forwarder.ts`. */
  ForwardReply: 10,
  /** request:u32 kind:u8 payload -- a question about the whole keyspace. */
  Query: 11,
  /** request:u32 ok:u8 payload */
  QueryReply: 12,
  /** The sender's greeting, as JSON: its view of the members has changed. */
  News: 13,
  /**
   * clock:f64 hears:u8 sumA:u32 sumB:u32 and, unless the sums suffice, of each member name generation:f64 version:u32 down:u8 -- opens an
   * exchange of gossip (`membership/gossip-messages.ts`).
   */
  GossipSyn: 14,
  /** clock:f64 hears:u8 echo:f64 states:u16, then of each name generation:f64 version:u32 down:u8 facts; then the names that are wanted */
  GossipAck: 15,
  /** states:u16, then of each name generation:f64 version:u32 down:u8 facts */
  GossipAck2: 16,
  /** number:u32 name -- does the member answer you? */
  ProbeRequest: 17,
  /** number:u32 name -- a sign of life, please, for the member of that name. */
  Probe: 18,
  /** number:u32 name heard:u8 load:u32 -- back to the asker, or to the one who asked for it. */
  ProbeAnswer: 19,
  /** group:u32 epoch:u32 replica db:u8 slot:u16 key record -- one record of a write group, for the replica of that name, which is down. */
  WriteHinted: 20,
  /** request:u32 db:u8 slot:u16 key record -- what the receiver missed; it answers once the record is in its log. */
  Hint: 21,
  /** request:u32 answer:u8 (`HintAnswer` in `replication/hints.ts`) */
  HintAck: 22,
  /**
   * request:u32 depth:u8 places:u16... -- the sums of your tree: 0 of all slots both of us hold, 1 of groups of slots, 2 of the slots of these
   * groups, 3 of the leaves of these slots (`healing/anti-entropy`).
   */
  TreeAsk: 24,
  /**
   * request:u32 depth:u8, then sums, each a:u32 b:u32; with depth 3 for each slot databases:u16 (a bit each) and the leaves of these, and at the end those of
   * the internal database, if slot 0 is asked for and has any
   */
  TreeAnswer: 25,
  /** request:u32 what:u8 db:u8 slot:u16 from:u32 to:u32 hashes:u32... -- a list of the keys in this range of hashes, or records (`Ask` in `wire.ts`). */
  RangeAsk: 26,
  /** request:u32 end:u32, then for each hash up to `end` hash:u32 a:u32 b:u32 */
  RangeList: 27,
  /** request:u32 pushed:u8 db:u8 slot:u16 key record -- was asked for, or is pushed. */
  RepairRecord: 28,
  /** request:u32 what:u8 records:u32 number:u32 -- the end of pushed records, of an answer, or of hope for one (`End` in `wire.ts`). */
  RepairEnd: 29,
  /**
   * request:u32 drop:u8 count:u16, then of each key db:u8 slot:u16 key a:u32 b:u32 -- tombstones with these digests may be forgotten as far as
   * their coordinator knows: with `drop` 2, does the receiver agree? With 3 it forgets them, and there
   * follow count:u32 and so many f64 for `ForgottenDots`, and the json of `Forgotten`.
   */
  TombstoneAsk: 30,
  /** request:u32 count:u16, then of each key yes:u8; the answer to a question ends with nodeId mark:f64 */
  TombstoneAnswer: 31,
  /**
   * request:u32 epoch:u32 slot:u16 ballot count:u32, then of each key db:u8 key a:u32 b:u32 -- promise that ballot (round:f64 proposer) for the slot's
   * register; and what do you hold of these keys, of which our records have these digests? The ballot of round 0: only say what you hold. With since:f64
   * at the end: be brief, and leave out my own proposals from that round on.
   */
  Prepare: 32,
  /**
   * request:u32 vote:u8 promised proposals:u16, then of each ballot length:u32 proposal; count:u32, then of each key differs:u8 and, with 1, length:u32
   * record, with 3 versions:u16 dots (`consensus/register-wire.ts`)
   */
  Promise: 33,
  /** request:u32 epoch:u32 slot:u16 ballot proposal -- all records of the proposal, or none (`consensus/proposal.ts`) */
  Accept: 34,
  /** request:u32 vote:u8 promised */
  Accepted: 35,
  /** slot:u16 ballot -- the proposal that you have accepted under this ballot was chosen. */
  Settled: 38,
  /** request:u32 from:u16 -- what have you promised and accepted in our common slots, from this one on (`consensus/recovery/vote-recovery.ts`)? */
  RegistersAsk: 36,
  /**
   * request:u32 fresh:u8 whole:u8 next:u16 slots:u16, then of each slot:u16 promised proposals:u16, then of each ballot length:u32 proposal
   */
  RegistersTold: 37,
  /** ring, as JSON (`ring/ring-json.ts`) -- a ring that was decided, or the first one. */
  RingTold: 40,
  /** epoch:u32 -- this is the ring I go by (0: none): if you know of a newer one, tell me. */
  RingAsk: 41,
  /**
   * request:u32 epoch:u32 ballot -- promise that ballot for the vote on the ring of that epoch; the ballot of round 0: only say what you
   * remember (`rebalance/ring-register.ts`)
   */
  RingPrepare: 42,
  /** request:u32 vote:u8 memory:u8 promised ballot, then, if its round is not 0, ring -- that was accepted */
  RingPromise: 43,
  /** request:u32 ballot ring */
  RingAccept: 44,
  /** as RingPromise */
  RingAccepted: 45,
  /** replaces -- I want to be a member, as my greeting says; in the place of that one, or '' */
  JoinAsk: 46,
  /** text -- why it does not join yet */
  JoinAnswer: 47,
  /**
   * session:u32 how:u8 ranges:u16, then of each first:u16 last:u16 -- tell me from now on which keys of these slots change; how: 0 these as
   * well, 1 only these, 2 these no more (`change-feed`).
   */
  Follow: 50,
  /** session:u32 number:u32 count:u16, then keys -- these have changed here. */
  Changed: 51,
  /** session:u32 number:u32 -- any key of the slots you follow may have changed here. */
  ChangesLost: 52,
  /** session:u32 number:u32 slots:u32 -- this was my last `Changed`, and so many slots you follow. */
  FeedPulse: 53,
  /**
   * group:u32 epoch:u32 replica db:u8 slot:u16 key change (`replication/large/collection-change.ts`) -- what has changed in a large collection, in the place
   * of `Write` or, with a replica, of `WriteHinted`.
   */
  WriteChange: 54,
  /** request:u32 dots (`versions/record-dots.ts`) -- the versions that this replica has. Also in the place of a huge record. */
  ReadDots: 57,
  /** request:u32 db:u8 slot:u16 key change -- as `Hint`, without the elements: ask me for what you lack. */
  HintOffer: 59,
  /**
   * number:u32 before:u32 change:f64 count:u16, then of each kind:u8 clients:u32 name -- so many clients here listen to this; it goes on from the
   * message with the number `before`; 0: forget what I have told (`cluster/pubsub`).
   */
  Listeners: 60,
  /** change:f64 -- I know your listeners up to this change. */
  ListenersHeard: 61,
  /** kind:u8 channel message -- for your listeners. */
  Publish: 62,
  /** id:u32 slot:u16 -- it is the turn of that client of yours; 0: ask again for the places of all of them (`cluster/blocking`). */
  WaiterCalled: 63,
  /** id:u32 -- that client of mine waits no more. */
  WaiterGone: 64,
  /** request:u32 pushed:u8 db:u8 slot:u16 key change -- as `RepairRecord`, without the elements of a large collection: ask me for what you lack. */
  RepairOffer: 66,
  /**
   * group:u32 request:u32 payload -- the answer to your `Forward`, whose write is in this group and in my log: yours is the last that it needs, so tell it
   * when you confirm the group. `WriteAck` then has 1 and the number of answers told.
   */
  WriteAnswer: 69,
  /** fill:u8 policy:u8 bound:f64 -- how the sender stands to its `maxmemory` (`cluster/eviction`). */
  Bound: 75,
  /** id:u32... -- the sender's commands have used these keys. */
  KeysUsed: 76,
  /** id:u32 idleMs:f64 count:u8 -- RESTORE has given this key a past. */
  KeyRestored: 77,
  /** json -- `Forgotten`: the marks of folders, as far as the sender knows them. */
  FolderMarks: 79,
  /** request:u32 epoch:u32 count:u16, then of each key db:u8 slot:u16 key length:u32 record -- my folder is old: may it keep records with these dots? */
  OldFolderAsk: 80,
  /** request:u32 nodeId mark:f64 json count:u16, then of each key verdict:u8 */
  OldFolderAnswer: 81,
  /** A step of a copy of your record (`replication/large/copy-wire.ts`). */
  CopyAsk: 82,
  /** The answer to each `CopyAsk` but the last. */
  CopyTold: 83,
  /** isBusy:u8 -- the sender has made progress on a backlog (`progress.ts`). */
  Progress: 84,
  /** group:u32 -- in the place of `WriteAck`: my disk is behind, so I took nothing of the group. Wait for `WriteRoom`. */
  WriteLater: 90,
  /** My disk has room for writes again. */
  WriteRoom: 91,
  /** epoch:u32 slot:u16 ballot -- I have voted for my proposal under this ballot, so your vote completes a majority. */
  LeaderVote: 85,
} as const;
