const PLAIN_DEFAULT = /^user default on (nopass )?(sanitize-payload )?(#\w+ )?~\* &\* (alldbs )?\+@all$/;

/**
 * Whether a line of ACL LIST is a default user that `requirepass` alone describes. Backups and exports omit
 * such a user, so that the target server keeps its own default user.
 */
export function isPlainDefaultUser(line: string): boolean {
  return PLAIN_DEFAULT.test(line);
}
