import type { Settings } from './settings.js';

/**
 * Returns the mode that INFO and HELLO report. It is `cluster` only if all clients of the port get redirects,
 * because some libraries restrict themselves in that mode: StackExchange.Redis refuses databases and
 * cross-slot commands.
 */
export function serverMode({ values }: Settings, isOnClusterPort = false): 'standalone' | 'cluster' {
  return isOnClusterPort || values.clusterRedirects === 'yes' ? 'cluster' : 'standalone';
}
