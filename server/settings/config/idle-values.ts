import { brokenPromise } from './broken-promises.js';
import { IDLE_SETTINGS } from './idle-settings.js';
import { REDIS_SETTINGS } from './redis-settings.js';
import type { GivenSetting } from './settings-file.js';
import type { SettingValues } from './table.js';

/** The values of Redis's settings that have no effect here: tools expect to read what they have set. */
export class IdleValues {
  private readonly texts = new Map<string, string>();

  get(name: string): string {
    return this.texts.get(name) ?? IDLE_SETTINGS.get(name)!.byDefault;
  }

  isSet(name: string): boolean {
    return this.texts.has(name);
  }

  /** Throws if Redis would refuse the value, or if it promises what RingKV does not do. */
  set(name: string, value: string, values: SettingValues): void {
    const text = IDLE_SETTINGS.get(name)!.check(value);
    REDIS_SETTINGS[name]?.read(text, () => undefined);
    const reason = brokenPromise(name, text, values);
    if (reason !== undefined) throw new Error(reason);
    this.texts.set(name, text);
  }

  restore(name: string, text: string): void {
    this.texts.set(name, text);
  }

  /**
   * Takes the lines of a config file, and returns what the log should say. No value stops the start, since
   * Valkey allows others than Redis.
   */
  load(lines: readonly GivenSetting[], values: SettingValues): string[] {
    const names = new Set(lines.map(({ name }) => name));
    const notes = [
      `these Redis settings are accepted, but have no effect in RingKV: ${[...names].join(', ')}`,
    ];
    for (const { name, value, source } of lines) {
      const setting = IDLE_SETTINGS.get(name);
      const addsUp = name === 'save' && value !== '';
      try {
        if (setting) this.set(setting.name, addsUp ? `${this.get(name)} ${value}`.trim() : value, values);
      } catch (error) {
        notes.push(`${name} in ${source} is ignored: ${(error as Error).message}`);
      }
    }
    if (this.get('save') !== '')
      notes.push(
        'the setting save has no effect: RingKV logs every write to disk, and takes no snapshots. For periodic RDB backups, set backup-interval',
      );
    return notes;
  }
}
