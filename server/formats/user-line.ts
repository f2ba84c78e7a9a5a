const PLAIN_DEFAULT = /^user default on (nopass )?(sanitize-payload )?(#\w+ )?~\* &\* (alldbs )?\+@all$/;

/**
 * Whether a line of ACL LIST is a default user that `requirepass` alone describes. Backups and exports leave
 * it out, so that their target keeps its own.
 */
export function isPlainDefaultUser(line: string): boolean {
  return PLAIN_DEFAULT.test(line);
}
