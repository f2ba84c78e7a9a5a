import type { SettingRow } from './setting-row.js';
import { SETTINGS } from './table.js';

export function camelCase(name: string): string {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

const SECRETS_OF_REDIS = /^((master|primary)(auth|user)|tls-(client-)?key-file-pass)$/i;

/** Whether a setting's value is secret, such as a password. The name is case-insensitive. */
export function isSecret(name: string): boolean {
  const rows: Readonly<Record<string, SettingRow>> = SETTINGS;
  return rows[name.toLowerCase()]?.secret === true || SECRETS_OF_REDIS.test(name);
}
