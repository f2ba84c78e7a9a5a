import { resolve } from 'node:path';
import { beforeNul } from '../../connections/resp/index.js';
import { imagePassword, isServiceLink, withoutPasswords } from '../../formats/index.js';
import { rewriteConfigFile } from './config-file.js';
import { type ConfigLine, printLine } from './config-line.js';
import { conflictsIn, unprotectedHosts } from './conflicts.js';
import { IDLE_SETTINGS } from './idle-settings.js';
import { IdleValues } from './idle-values.js';
import { defaultsWithin, memoryLimitOf, overBudget } from './memory-budget.js';
import { REDIS_SETTINGS } from './redis-settings.js';
import { camelCase } from './setting-names.js';
import type { SettingRow } from './setting-row.js';
import { type GivenSetting, isOnlyOfRedis, ownName, readSettingsFile, withOnlyTls } from './settings-file.js';
import { SETTINGS, type SettingName, type SettingValues } from './table.js';
import { readingsOf } from './users.js';
import { wordsOf } from './words.js';

/**
 * Settings that cannot be taken, each on a line: names the setting, the value, where it came from and what is
 * allowed.
 */
export class SettingError extends Error {}

const FLAG = 'the flag --';
const ROWS = SETTINGS as Readonly<Record<string, SettingRow>>;
/** What CONFIG GET and CONFIG SET know. */
const NAMES: ReadonlySet<string> = new Set(
  [
    ...Object.keys(ROWS).filter((name) => name !== 'rename-command'),
    ...Object.keys(REDIS_SETTINGS).filter((name) => REDIS_SETTINGS[name].show !== undefined),
    ...IDLE_SETTINGS.keys(),
  ].sort(),
);

export interface SettingInputs {
  /** From the command line, by setting name. */
  readonly flags: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** All settings of a node: flags before environment before file before defaults, checked in one place. */
export class Settings {
  readonly values: SettingValues;
  private readonly texts = new Map<string, string>();
  private readonly idle = new IdleValues();
  private readonly given = new Set<string>();
  private readonly changed = new Set<string>();
  private readonly listeners = new Map<string, (() => void)[]>();
  private readonly takers: { names: ReadonlySet<string>; take: () => void }[] = [];
  private isProtected = false;
  /** What the operator should know of how the config file was read. */
  readonly notes: string[] = [];

  private constructor(private readonly inputs: SettingInputs) {
    this.values = {} as SettingValues;
    for (const [name, row] of Object.entries(ROWS)) this.put(name, row.byDefault);
  }

  /** Throws SettingError. */
  static load(inputs: SettingInputs): Settings {
    const { flags, env } = inputs;
    const settings = new Settings(inputs);
    const wrong: string[] = [];
    const given = Object.entries(flags).map(([name, value]) => ({ name, value, source: `${FLAG}${name}` }));
    // Beside a `tls-port`, port 0 means what it means to Redis.
    const ofRedis = given.filter(
      ({ name }) => isOnlyOfRedis(name) || (/^(tls-)?port$/.test(name) && 'tls-port' in flags),
    );
    const environment = readEnvironment(env, wrong);
    const own = given.filter((one) => !ofRedis.includes(one));
    const path = [...environment, ...own].findLast(({ name }) => name === 'config')?.value ?? '';
    const file = readSettingsFile(path, ofRedis);
    const isFlag = ({ source }: GivenSetting): boolean => source.startsWith(FLAG);
    const inFile = file.settings.filter((one) => !isFlag(one));
    const all = withOnlyTls([...inFile, ...environment, ...file.settings.filter(isFlag), ...own]);
    settings.fitDefaults(all.findLast(({ name }) => name === 'memory-limit')?.value ?? 'auto');
    const objections = all.map((one) => settings.take(one));
    wrong.push(...file.wrong);
    for (const [i, { name }] of all.entries()) {
      if (settings.isWithoutEffect(name)) settings.notes.push(...objections[i].map(asIgnored));
      else wrong.push(...objections[i]);
    }
    wrong.push(...settings.takeImagePassword());
    if (wrong.length === 0) wrong.push(...conflictsIn(settings.values));
    if (wrong.length > 0) throw new SettingError(withoutPasswords(wrong.join('\n')));
    settings.dropIdleBound();
    settings.notes.push(
      ...file.notes,
      ...readingsOf(settings.values.user),
      ...overrides(inFile, environment),
      ...overBudget(settings.values),
    );
    if (settings.values.minReplicasToWrite > 0 && settings.values.seeds.length === 0)
      settings.notes.push(
        'min-replicas-to-write is above 0, but this is a single node, so it refuses every write: set min-replicas-to-write to 0',
      );
    if (file.idle.length > 0) {
      settings.notes.push(...settings.idle.load(file.idle, settings.values));
      if (!all.some(({ name }) => name === 'host'))
        settings.notes.push(
          'there is no bind line: unlike Redis, RingKV then listens only on loopback. Add a bind line if clients on other machines must connect',
        );
    }
    return settings;
  }

  /**
   * `REDIS_PASSWORD` counts only where the node would refuse to start. Elsewhere it may be meant for another
   * server.
   */
  private takeImagePassword(): string[] {
    if (unprotectedHosts(this.values).length === 0) return [];
    try {
      const value = imagePassword(this.inputs.env);
      return value === undefined ? [] : this.take({ name: 'requirepass', value, source: 'REDIS_PASSWORD' });
    } catch (error) {
      return [(error as Error).message];
    }
  }

  /** The files that the settings name. A new data folder may hold them. */
  get files(): string[] {
    return this.get((name) => /^(config|unixsocket|tls-ca-cert-dir)$|file$/.test(name)).flatMap(
      ([, path]) => path || [],
    );
  }

  /** Before anything is set: what is given by name counts more. */
  private fitDefaults(limit: string): void {
    this.put('memory-limit', limit);
    for (const [name, value] of Object.entries(defaultsWithin(memoryLimitOf(this.values))))
      this.put(name, value);
  }

  /** A wrong value of such a setting does not stop the start. */
  private isWithoutEffect(name: string): boolean {
    const { maxmemoryPolicy, maxmemoryEnforce } = this.values;
    return (
      maxmemoryPolicy === 'noeviction' && !maxmemoryEnforce && /^(maxmemory(-samples)?|lfu-.*)$/.test(name)
    );
  }

  /**
   * The `maxmemory` of a Redis that never evicted tells the size of its machine, which the data may outgrow
   * here.
   */
  private dropIdleBound(): void {
    const { maxmemory, maxmemoryPolicy, maxmemoryEnforce } = this.values;
    if (maxmemory === 0 || maxmemoryPolicy !== 'noeviction' || maxmemoryEnforce) return;
    this.put('maxmemory', '0');
    this.notes.push(
      'maxmemory has no effect because maxmemory-policy is noeviction, so the data can grow beyond it: set maxmemory-enforce yes to refuse writes above it',
    );
  }

  /** So that the next start has the bound that holds, whatever `dropIdleBound` made of the file. */
  private keepBound(): void {
    if (!this.changed.has('maxmemory') && !this.changed.has('maxmemory-policy')) return;
    this.changed.add('maxmemory');
    if (this.values.maxmemory === 0 || this.values.maxmemoryPolicy !== 'noeviction') return;
    this.put('maxmemory-enforce', 'yes');
    this.changed.add('maxmemory-enforce');
  }

  /**
   * Without a password only this machine may come in, unless told otherwise (Redis's protected mode): from
   * here on. Throws SettingError.
   */
  protect(): void {
    this.isProtected = true;
    const [wrong] = unprotectedHosts(this.values);
    if (wrong !== undefined) throw new SettingError(wrong);
  }

  /**
   * All settings whose name `matches`, as text, in the order of their names. A hidden one matches only by its
   * whole name.
   */
  get(matches: (name: string, isHidden: boolean) => boolean): [name: string, value: string][] {
    return [...NAMES]
      .filter((name) => matches(name, IDLE_SETTINGS.get(name)?.hidden === true))
      .map((name) => [name, this.shown(name)]);
  }

  private shown(name: string): string {
    if (name === 'cluster-enabled') return this.values.clusterRedirects === 'yes' ? 'yes' : 'no';
    if (name === 'tls-port' && this.values.tls !== 'no')
      return String(this.values.tlsPort || this.values.port);
    // Backup scripts look for `dbfilename` there.
    if (name === 'dir') return resolve(this.values.dir);
    const text = this.text(ownName(name));
    return REDIS_SETTINGS[name]?.show?.(text, this.values) ?? text;
  }

  /** CONFIG SET: all or none. Returns null or what is wrong, as Redis words it. */
  set(pairs: readonly (readonly [name: string, value: string | undefined])[]): string | null {
    const changes = new Map<string, string>();
    for (const [given, value] of pairs) {
      const name = given.toLowerCase();
      if (!NAMES.has(name))
        return `ERR Unknown option or number of arguments for CONFIG SET - '${beforeNul(given)}'`;
      if (!(ROWS[ownName(name)] ?? IDLE_SETTINGS.get(name))?.mutable)
        return failed(given, "can't set immutable config");
      if (changes.has(name)) return failed(given, 'duplicate parameter');
      if (value === undefined) return failed(name, 'argument must be text in UTF-8');
      changes.set(name, value);
    }
    const names = new Set([...changes.keys()].map(ownName));
    const before = [...names].map((name) => [name, this.texts.get(name) ?? this.idle.get(name)]);
    const wrong = this.putAll(changes, names);
    if (wrong !== null) {
      for (const [name, text] of before) {
        if (ROWS[name] === undefined) this.idle.restore(name, text);
        else this.put(name, text);
      }
      return wrong;
    }
    for (const name of names) {
      this.changed.add(name);
      for (const listener of this.listeners.get(name) ?? []) listener();
    }
    return null;
  }

  /** Of CONFIG SET, by any of the setting's names. Throws with what is wrong. */
  private change(name: string, value: string): void {
    const own = ownName(name);
    const redis = REDIS_SETTINGS[name];
    if (ROWS[own] === undefined) return this.idle.set(own, value, this.values);
    const text = (redis?.show && redis.read(value, () => undefined)) ?? value;
    if (!this.put(own, text)) throw new Error(ROWS[own].kind.objection(text));
  }

  /** Null or what is wrong; some may be put by then. */
  private putAll(changes: ReadonlyMap<string, string>, names: ReadonlySet<string>): string | null {
    // The ring may have lowered `replicas` below a quorum of the config file. That must not block other
    // settings.
    const known = conflictsIn(this.values);
    for (const [name, value] of changes) {
      try {
        this.change(name, value);
      } catch (error) {
        return failed(name, (error as Error).message);
      }
    }
    const [conflict] = [
      ...(this.isProtected ? unprotectedHosts(this.values) : []),
      ...conflictsIn(this.values).filter((one) => !known.includes(one)),
    ];
    if (conflict !== undefined)
      return failed([...names].find((name) => conflict.includes(name)) ?? [...names][0], conflict);
    for (const taker of this.takers) {
      const name = [...names].find((one) => taker.names.has(one));
      try {
        if (name !== undefined) taker.take();
      } catch (error) {
        return failed(name!, (error as Error).message);
      }
    }
    return null;
  }

  /**
   * Calls `take` once for each CONFIG SET that names any of these settings, also if they stay the same. All
   * of its values are there by then, and taken back if it throws.
   */
  onSet(names: readonly SettingName[], take: () => void): void {
    this.takers.push({ names: new Set(names), take });
  }

  /** Calls back after CONFIG SET has changed the setting. */
  onChange(name: SettingName, listener: () => void): void {
    const all = this.listeners.get(name) ?? [];
    all.push(listener);
    this.listeners.set(name, all);
  }

  /** CONFIG REWRITE: what CONFIG SET has changed goes to the config file. Null or an error text. */
  rewrite(): string | null {
    const { config } = this.values;
    if (config === '') return 'ERR The server is running without a config file';
    this.keepBound();
    const lines = new Map([...this.changed].map((name) => [name, this.line(name)]));
    // A line for the default user that was read as a repetition of `requirepass` goes with that.
    const isRepetition = ({ name, words }: ConfigLine): boolean =>
      name === 'user' &&
      words[0] === 'default' &&
      !lines.has('user') &&
      !this.values.user.some((user) => user.name === 'default');
    const ofLine = (line: ConfigLine): string => (isRepetition(line) ? 'requirepass' : ownName(line.name));
    let undone: string[] = [];
    try {
      rewriteConfigFile(config, lines, ofLine, (path) => {
        const next = Settings.load({ ...this.inputs, flags: { ...this.inputs.flags, config: path } });
        // The ring overrules `replicas` at each start.
        undone = [...this.changed].filter(
          (name) => name !== 'replicas' && next.text(name) !== this.text(name),
        );
      });
    } catch (error) {
      return `ERR Rewriting config file: ${(error as Error).message.replaceAll('\n', '; ')}`;
    }
    if (undone.length === 0) return null;
    return `ERR the file is rewritten, but the next start will not use its values for some settings. Change these where they are overridden (environment, command line or an included file): ${undone.join(', ')}`;
  }

  /**
   * A command other than CONFIG SET has changed what the setting stands for. False: it may not have this
   * value.
   */
  adopt(name: SettingName, value: string): boolean {
    this.changed.add(name);
    return this.put(name, value);
  }

  /** It has this value unless somebody has set it. */
  changeDefault(name: SettingName, value: string): void {
    if (this.isDefault(name)) this.put(name, value);
  }

  /** `appendonly`, which says only which files a new node loads; undefined: nobody has set it. */
  get appendOnly(): boolean | undefined {
    return this.idle.isSet('appendonly') ? this.idle.get('appendonly') === 'yes' : undefined;
  }

  /** Whether nobody has set it. */
  isDefault(name: SettingName): boolean {
    return !this.given.has(name) && !this.changed.has(name);
  }

  /** The setting as it would be written in a file. */
  print(name: SettingName): string {
    return this.text(name);
  }

  private text(name: string): string {
    if (ROWS[name] === undefined) return this.idle.get(name);
    return ROWS[name].kind.print((this.values as Record<string, unknown>)[camelCase(name)]);
  }

  /** The line of a config file that sets it. */
  private line(name: string): string {
    const text = this.text(name);
    const isTable = ROWS[name]?.lines !== undefined && text !== '';
    return printLine(name, (isTable ? wordsOf(text) : undefined) ?? [text]);
  }

  /** Puts the setting, or tells what is wrong with it. */
  private take({ name, value, source }: GivenSetting): string[] {
    if (ROWS[name] === undefined) return [`unknown setting '${name}' in ${source}`];
    this.given.add(name);
    if (this.put(name, value)) return [];
    const { secret, kind } = ROWS[name];
    return [`${name} is ${secret ? 'wrong' : `'${value}'`} in ${source}; allowed: ${kind.allowed}`];
  }

  /** False: it may not have this value. */
  private put(name: string, value: string): boolean {
    const { kind, inParts } = ROWS[name];
    const parsed = kind.schema.safeParse(inParts ? `${this.texts.get(name) ?? ''} ${value}` : value);
    if (!parsed.success) return false;
    (this.values as Record<string, unknown>)[camelCase(name)] = parsed.data;
    this.texts.set(name, inParts ? kind.print(parsed.data) : value);
    return true;
  }
}

/** `RINGKV_BUS_PORT` for `bus-port`. */
export function envName(name: string): string {
  return `RINGKV_${name.toUpperCase().replaceAll('-', '_')}`;
}

function readEnvironment(env: SettingInputs['env'], wrong: string[]): GivenSetting[] {
  return Object.entries(env).flatMap(([key, value]) => {
    if (!key.startsWith('RINGKV_') || value === undefined || isServiceLink(key, value)) return [];
    const name = key.slice('RINGKV_'.length).toLowerCase().replaceAll('_', '-');
    if (ROWS[name] !== undefined) return [{ name, value, source: `the environment (${envName(name)})` }];
    wrong.push(`unknown setting '${key}' in the environment`);
    return [];
  });
}

/** An image may set variables that its user has never seen. */
function overrides(inFile: readonly GivenSetting[], environment: readonly GivenSetting[]): string[] {
  return environment.flatMap(({ name, value, source }) => {
    const line = inFile.findLast((one) => one.name === name);
    if (line === undefined || line.value === value) return [];
    const values = ROWS[name].secret ? name : `${name} is ${value}, not ${line.value}`;
    return withoutPasswords(`${source} overrides ${line.source}: ${values}`);
  });
}

function failed(name: string, reason: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`;
}

function asIgnored(objection: string): string {
  return `${objection}; the value is ignored, since it has no effect with maxmemory-policy noeviction`;
}
