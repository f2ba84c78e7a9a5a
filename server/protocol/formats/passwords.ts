/**
 * Captures the login in a URL argument: the text after the first colon and its slashes, up to the last `@`.
 * The pattern is loose because a password may contain any character, and the URL may be mistyped.
 */
const LOGIN = /:\/*(.+@)/s;
const QUERY = /:\/.*?(\?.+)/s;
/**
 * Matches the attached value in an "unknown option" error, such as `secret` in `--pass=secret` or `-asecret`.
 */
const FLAG_VALUE = /(?<=unknown option '(?:--[\w-]*[^\w'-]|-[^-'])).+(?=')/;
/** The names of settings and flags whose values are secret, with the usual ways to misspell them. */
const SECRET =
  '(?:require[-_]?pass(?:word)?|cluster[-_]?secret|(?:master|primary)[-_]?auth|file-pass|rename-command|-pass(?:word)?|-user)';
/**
 * Matches the name of a secret setting, and the text after it, inside a quoted value in a message. This
 * occurs when several settings are written on one line.
 */
const QUOTED = new RegExp(`( '[^\\n]*?(?:${SECRET}| user )=?)[^'\\n][^\\n]*(?=')`, 'gi');
const SECRET_ARGUMENT = new RegExp(`^(?:.*\\s)?[\\w-]*?${SECRET}(?:[\\s=:]+(.*))?$`, 'is');

/**
 * Returns the words that follow the name of a secret setting, up to the next `--` flag. There may be several,
 * because the shell may have split a password at its spaces.
 */
function secretsIn(args: readonly string[]): string[] {
  let isSecret = false;
  return args.flatMap((arg) => {
    const named = SECRET_ARGUMENT.exec(arg);
    // `--user` is followed by a password only in the commands that start a server.
    const isName =
      named !== null && (arg !== '--user' || /^(.*server|cluster|replace|-.*|.*\.conf)$/.test(args[0]));
    isSecret = isName || (isSecret && !arg.startsWith('--'));
    return (isName ? named[1] : isSecret && arg) || [];
  });
}

/** Replaces passwords with `***` in a command-line message, which may quote the program's arguments. */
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
