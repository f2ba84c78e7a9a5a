import type { Settings } from './settings.js';

/**
 * Returns the mode that INFO and HELLO report. It is `cluster` only if all clients get redirects, because
 * some libraries restrict themselves in that mode: StackExchange.Redis refuses databases and cross-slot
 * commands.
 */
export function serverMode({ values }: Settings): 'standalone' | 'cluster' {
  return values.clusterRedirects === 'yes' ? 'cluster' : 'standalone';
}
