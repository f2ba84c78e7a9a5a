import type { Log } from '../../../cluster/environment.js';
import type { Outlived } from '../../../cluster/membership/process-starts.js';
import { forgetFacts } from '../../../cluster/node/saved-facts.js';
import { OLDEST_CLUSTER_LEVEL } from '../../../cluster/ring/index.js';
import type { EvictionSettings } from '../../../cluster/settings.js';
import { isLoss } from '../../../storage/engine/dropped-log.js';
import type { StorageEngine } from '../../../storage/engine/engine.js';
import type { LoggedEngine } from '../../../storage/engine/engine-logged.js';
import { type FolderStart, folderStarts } from '../../../storage/folder/folder-starts.js';
import type { Checker } from '../checks/checker.js';
import type { RingWatch } from '../checks/ring-watch.js';
import type { ServiceWatch } from '../checks/service-watch.js';
import type { VoteWatch } from '../linearizability/vote-watch.js';
import { HeavyWork } from './heavy-work.js';
import type { Setup } from './setup.js';
import { failed, type Outcome, type Request } from './sim-call.js';
import { type EventQueue, ProcessClock } from './sim-clock.js';
import { type DiskCopy, SimDisk } from './sim-disk.js';
import { HANG_TIMEOUT_MS, SimInstance, type SimSettings } from './sim-instance.js';
import type { SimNetwork } from './sim-network.js';
import type { SimRandom } from './sim-random.js';
import { SimTransport } from './sim-transport.js';

/** Who has left the ring looks so often whether its clients have their answers, ms. */
const FAREWELL_MS = 20;
/** A process that ends itself is started again so soon. */
const RESTART_MS = 100;

/** What all nodes of a simulated world have in common. */
export interface Surroundings {
  readonly queue: EventQueue;
  readonly random: SimRandom;
  readonly network: SimNetwork;
  readonly checker: Checker;
  readonly votes: VoteWatch;
  readonly settings: SimSettings;
  readonly rings: RingWatch;
  readonly service: ServiceWatch;
  readonly log: Log;
  /** Says what happens, for the timeline. */
  readonly tell: (text: string) => void;
}

/** A clock that is off by so much or less is as good as right. */
export const LITTLE_OFF_MS = 250;

/** What a copy of a data folder holds. */
interface Backup {
  readonly takenAt: number;
  readonly disk: DiskCopy;
  readonly nodeId: string;
  readonly folder: FolderStart;
}

/** An empty one, before its first start. */
const NEW_FOLDER: FolderStart = { life: -1, incarnation: 0, cleanShutdown: true };

/** What a node's process does for a client. */
export type Service = (
  instance: SimInstance,
  clock: ProcessClock,
  answered: (outcome: Outcome) => void,
) => void;

/** A machine of the cluster: its disk and its clock go on through the starts and deaths of its process. */
export class SimNode {
  readonly disk: SimDisk;
  /** Present from the end of its start to its death. */
  instance: SimInstance | undefined;
  skewMs = 0;
  /** Its operator may change these while it runs. */
  readonly eviction: { -readonly [Name in keyof EvictionSettings]: EvictionSettings[Name] } = {
    maxmemory: 0,
    maxmemoryPolicy: 'noeviction',
    maxmemorySamples: 5,
    lfuLogFactor: 10,
    lfuDecayTime: 1,
  };
  /** Its clock was far ahead at some time: versions on its disk, and so its hybrid clock, may be. */
  clockWasOff = false;
  /**
   * The world's time since which its process has run without a stop or a pause; `Infinity` while it does not.
   */
  wellSince = Number.POSITIVE_INFINITY;
  /** It is switched off for good. */
  retired = false;
  /** It was told that it is in the ring no longer: that stays so, as long as it has its disk. */
  takenOut = false;
  /** What its data folder says of its starts. */
  folder = NEW_FOLDER;
  private clock: ProcessClock | undefined;
  private transport: SimTransport | undefined;
  private logged: LoggedEngine | undefined;
  private stopping = false;
  /** It was to be started while it was still stopping: it is once that is over. */
  private startsAgain = false;
  /** The world's time at which its clock stands still. */
  private clockStoppedAt: number | undefined;
  private backup: Backup | undefined;
  private disksLost = 0;
  private readonly waiting = new Set<(outcome: Outcome) => void>();

  constructor(
    readonly world: Surroundings,
    readonly address: string,
    public nodeId: string,
    public setup: Setup,
  ) {
    this.disk = new SimDisk(world.random, world.settings.tearsAtPages);
  }

  get running(): boolean {
    return this.clock !== undefined;
  }

  get frozen(): boolean {
    return this.clock?.frozen ?? false;
  }

  start(): void {
    if (this.stopping) this.startsAgain = true;
    if (this.running || this.retired) return;
    const { world } = this;
    const { cleanShutdown } = this.folder;
    this.folder = folderStarts.begin(this.folder);
    const { incarnation, life: startNumber } = this.folder;
    if (this.disk.misreads > 0) world.votes.forget(this.nodeId);
    world.tell(`${this.address} starts, incarnation ${incarnation}`);
    const clock = new ProcessClock(
      world.queue,
      () => this.clockOff(),
      (error) => this.threw(error),
    );
    this.clock = clock;
    this.wellSince = world.queue.now;
    const { settings, random } = world;
    if (settings.mixedVersions) this.installBuild(random.pick([OLDEST_CLUSTER_LEVEL, undefined]));
    const heavy = settings.hasHeavyValues
      ? new HeavyWork((ms, what) => world.service.isOn && this.work(ms, what))
      : undefined;
    const transport = new SimTransport(world.network, this.address, this.nodeId, clock, heavy);
    this.transport = transport;
    const { log, checker, votes, rings } = world;
    this.openDisk(clock, cleanShutdown, (engine) =>
      SimInstance.boot(
        {
          settings,
          setup: this.setup,
          eviction: this.eviction,
          random,
          log,
          checker,
          votes,
          rings,
          clock,
          engine: heavy?.charging(engine) ?? engine,
          heavy,
          transport,
          incarnation,
          startNumber,
          outlived: (by) => this.outlived(by),
          removed: (left) => this.removed(left),
          lostSome: () => {
            this.folder = folderStarts.outlive(this.folder, this.folder);
          },
        },
        (instance) => {
          this.instance = instance;
          if (instance === undefined) this.restart();
        },
      ),
    );
  }

  /** Only a founder begins with an older build, and no node goes back to one: the cluster might refuse it. */
  private installBuild(supportedLevel: number | undefined): void {
    const mayBeOlder = this.world.rings.latest === undefined && this.folder.life === 0;
    if (mayBeOlder || supportedLevel === undefined) this.setup = { ...this.setup, supportedLevel };
  }

  /** As the server does it: a node whose log has lost something forgets its facts, and starts again. */
  private openDisk(
    clock: ProcessClock,
    isAfterCleanStop: boolean,
    opened: (engine: StorageEngine) => void,
  ): void {
    const { commitLog } = this.world.settings;
    if (commitLog === null) return opened(this.disk.open(clock));
    const engine = this.disk.openLogged(clock, commitLog);
    this.logged = engine;
    engine.start((error) => {
      if (error !== null) return this.restart();
      const { missing } = engine;
      if (!isLoss(missing, isAfterCleanStop)) {
        engine.forgetMissing();
        return opened(engine);
      }
      this.world.tell(
        `${this.address} finds that its log has lost ${missing.bytes} bytes: ${missing.reason}`,
      );
      forgetFacts(engine, (failure) => {
        if (failure === null) engine.forgetMissing();
        engine.stop(() => this.restart());
      });
    });
  }

  /** The process dies at once; with the machine, it takes what was not synced along and nobody is told. */
  crash(withMachine = false): void {
    if (!this.running) return;
    this.world.tell(`${this.address} ${withMachine ? 'loses power' : 'dies'}`);
    this.end();
    this.transport!.die(withMachine);
    this.disk.processDied(withMachine);
  }

  /** Others have seen a later start than this disk knows of: it goes on as a later one still. */
  private outlived(by: Outlived): void {
    this.world.tell(`${this.address} is told that its data folder is old`);
    this.folder = folderStarts.outlive(this.folder, by);
    this.restart();
  }

  /** It is in the ring no longer: the process ends, and nobody starts it again. */
  private removed(left: boolean): void {
    this.takenOut = true;
    this.world.tell(`${this.address} ${left ? 'has left' : 'was taken out of'} the ring`);
    const { clock, world } = this;
    const end = (): void => {
      if (this.clock !== clock) return;
      // As the server does: who has left answers its clients first.
      if (left && this.waiting.size > 0) world.queue.after(FAREWELL_MS, end);
      else this.crash();
    };
    world.queue.after(0, end);
  }

  /** The process has ended itself, and whoever looks after it starts it again. */
  private restart(): void {
    this.crash();
    this.world.queue.after(RESTART_MS, () => this.start());
  }

  /** A clean stop; it takes a little while. */
  stop(): void {
    const { instance, clock, logged } = this;
    if (instance === undefined || this.stopping || this.frozen) return;
    this.stopping = true;
    this.world.tell(`${this.address} is stopped`);
    const stopped = (clean: boolean): void => {
      if (this.clock !== clock) return;
      const { startsAgain } = this;
      this.end();
      this.disk.closed();
      this.folder = { ...this.folder, cleanShutdown: clean };
      if (startsAgain) this.start();
    };
    instance.stop((clean) => (logged === undefined ? stopped(clean) : logged.stop(() => stopped(clean))));
  }

  /** The process gets no time until it is thawed. */
  freeze(): void {
    this.clock?.freeze();
    this.wellSince = Number.POSITIVE_INFINITY;
  }

  /**
   * Its main thread is in one task for this long, after any task that it is in. The process may call this
   * itself. Its pulses end after `hang-timeout`.
   */
  work(ms: number, what = 'with a long task'): void {
    const { clock, wellSince } = this;
    if (clock === undefined || (clock.frozen && !clock.isWorking)) return;
    const { queue, service, tell } = this.world;
    tell(`${this.address} is busy for ${Math.round(ms)} ms ${what}`);
    const endsAt = clock.elapsed() + Math.min(ms, HANG_TIMEOUT_MS);
    clock.work();
    clock.taskEndsAt = endsAt;
    service.noteBusy(endsAt);
    queue.at(endsAt, () => {
      if (clock !== this.clock || !clock.isWorking || clock.taskEndsAt > endsAt) return;
      if (ms > HANG_TIMEOUT_MS) return this.hang(ms - HANG_TIMEOUT_MS);
      this.thaw();
      if (clock === this.clock) this.wellSince = wellSince;
    });
  }

  /** The pulse thread has given up on the main thread. */
  private hang(ms: number): void {
    this.freeze();
    this.world.queue.after(ms, () => this.thaw());
  }

  thaw(): void {
    if (!this.frozen) return;
    if (this.clock!.taskEndsAt > this.world.queue.now) return this.clock!.work();
    // What the sockets hold comes before or after the timers that are due, as it happens.
    const { random, network, queue } = this.world;
    this.wellSince = queue.now;
    this.clock!.thaw(random.chance(0.5) ? () => network.pumpAll() : undefined);
    network.pumpAll();
  }

  // --- its clock ---

  stopClock(): void {
    this.clockStoppedAt ??= this.world.queue.now;
  }

  /** Its clock goes again, behind by as long as it stood. */
  startClock(): void {
    if (this.clockStoppedAt === undefined) return;
    this.skewMs += this.clockStoppedAt - this.world.queue.now;
    this.clockStoppedAt = undefined;
  }

  /** Everything that is wrong with the machine comes right; what is damaged or lost on its disk stays so. */
  heal(): void {
    this.clockStoppedAt = undefined;
    this.skewMs = 0;
    this.disk.full = false;
    this.disk.misreads = 0;
    this.disk.slowMs = 0;
    this.thaw();
  }

  private clockOff(): number {
    const { clockStoppedAt, skewMs, world } = this;
    const off = clockStoppedAt === undefined ? skewMs : skewMs + clockStoppedAt - world.queue.now;
    if (off > LITTLE_OFF_MS) this.clockWasOff = true;
    return off;
  }

  // --- its data folder ---

  /** Copies the data folder as it is now. */
  takeBackup(): void {
    const { disk, nodeId, folder } = this;
    this.backup = { takenAt: this.world.queue.now, disk: disk.copy(), nodeId, folder };
  }

  /** How long ago the data folder was copied; 0: never. */
  get backupAgeMs(): number {
    return this.backup === undefined ? 0 : this.world.queue.now - this.backup.takenAt;
  }

  /**
   * The folder was copied in the very process that goes on: put back, it looks as after any crash, and nobody
   * can tell.
   */
  get backupOfThisProcess(): boolean {
    return this.backup!.folder.life === this.folder.life;
  }

  /** The process is down: the data folder becomes what it was when it was copied. */
  restoreBackup(): void {
    const { disk, takenAt: _, ...facts } = this.backup!;
    this.world.votes.forget(this.nodeId);
    this.world.rings.forget(this.address);
    this.disk.replace(disk);
    Object.assign(this, facts);
  }

  /** So large a part of the values on its disk is damaged: what it promised may be among them. */
  rot(part: number): void {
    this.world.votes.doubt(this.nodeId);
    this.disk.rot(part);
  }

  /** The process is down, and its log is damaged: it may lose what it wrote last. */
  rotLog(): void {
    this.world.votes.forget(this.nodeId);
    this.world.rings.forget(this.address);
    this.disk.rotLog();
  }

  /**
   * The process is down: the data folder is empty, and the next start makes a new node at the old address.
   */
  loseDisk(): void {
    this.disk.replace();
    this.world.rings.forget(this.address);
    this.takenOut = false;
    this.disksLost++;
    this.nodeId = `${this.nodeId.slice(0, -4)}ee${this.disksLost.toString(16).padStart(2, '0')}`;
    this.folder = NEW_FOLDER;
  }

  /** A client of this node; `done` comes once, with the loss of the connection at the latest. */
  ask(request: Request, done: (outcome: Outcome) => void): void {
    this.serve((instance, _, answered) => instance.ask(request, answered), done);
  }

  /** The same for whatever the node's process is to do for a client. */
  serve(service: Service, done: (outcome: Outcome) => void): void {
    if (this.instance === undefined || this.instance.closed) return done(failed('connection refused'));
    this.waiting.add(done);
    const { instance } = this;
    const clock = this.clock!;
    clock.enter(() => {
      service(instance, clock, (outcome) => {
        if (this.waiting.delete(done)) done(outcome);
      });
    });
  }

  private end(): void {
    this.clock!.dead = true;
    this.clock = undefined;
    this.wellSince = Number.POSITIVE_INFINITY;
    this.instance = undefined;
    this.stopping = false;
    this.startsAgain = false;
    const waiting = [...this.waiting];
    this.waiting.clear();
    for (const done of waiting) done(failed('connection lost'));
  }

  /** No message and no disk may bring a node down. */
  private threw(error: unknown): void {
    this.world.checker.violation(`${this.address} died of ${(error as Error).stack ?? error}`);
    this.crash();
  }
}
