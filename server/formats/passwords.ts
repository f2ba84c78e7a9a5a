/**
 * In an argument, what lies between the scheme or the first colon and the last `@`. A password may hold any
 * character, also in a mistyped URL.
 */
const LOGIN = /:\/*(.+@)/s;
const QUERY = /:\/.*?(\?.+)/s;
/** The value that is attached to a flag which the program lacks, as in `--pass=secret` and `-asecret`. */
const FLAG_VALUE = /(?<=unknown option '(?:--[\w-]*[^\w'-]|-[^-'])).+(?=')/;
/** The names of settings and flags whose values are secret, with the usual ways to misspell them. */
const SECRET =
  '(?:require[-_]?pass(?:word)?|cluster[-_]?secret|(?:master|primary)[-_]?auth|file-pass|rename-command|-pass(?:word)?|-user)';
/** Such a name inside a quoted value, as when several settings stand in one line. */
const QUOTED = new RegExp(`( '[^\\n]*?(?:${SECRET}| user )=?)[^'\\n][^\\n]*(?=')`, 'gi');
const SECRET_ARGUMENT = new RegExp(`^(?:.*\\s)?[\\w-]*?${SECRET}(?:[\\s=:]+(.*))?$`, 'is');

/**
 * The words behind the name of a secret, up to the next flag: a password may have been split at its blanks.
 */
function secretsIn(args: readonly string[]): string[] {
  let isSecret = false;
  return args.flatMap((arg) => {
    const named = SECRET_ARGUMENT.exec(arg);
    // Only a server's `--user` is followed by a password.
    const isName =
      named !== null && (arg !== '--user' || /^(.*server|cluster|replace|-.*|.*\.conf)$/.test(args[0]));
    isSecret = isName || (isSecret && !arg.startsWith('--'));
    return (isName ? named[1] : isSecret && arg) || [];
  });
}

/** A message of the command line, without the passwords that it may repeat from the arguments. */
export function withoutPasswords(message: string, args: readonly string[] = process.argv.slice(2)): string {
  let shown = message.replace(FLAG_VALUE, '***').replace(QUOTED, '$1***');
  for (const secret of secretsIn(args)) {
    const literal = secret.replace(/\W/g, '\\$&');
    shown = shown.replace(new RegExp(`(?<![\\w-])${literal}(?![\\w-])`, 'g'), '***');
  }
  for (const arg of args) {
    const [login, query] = [LOGIN.exec(arg)?.[1], QUERY.exec(arg)?.[1]];
    if (login !== undefined) shown = shown.replaceAll(login, '***@');
    if (query !== undefined) shown = shown.replaceAll(query, '?***');
  }
  return shown;
}
