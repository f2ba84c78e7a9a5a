/** In an argument, what lies between the scheme or the first colon and the last `@`. A password may hold any character, also in a mistyped URL. */
const LOGIN = /:\/*(.+@)/s;
const QUERY = /:\/.*?(\?.+)/s;
/** The value that is attached to a flag which the program lacks, as in `--pass=secret` and `-asecret`. */
const FLAG_VALUE = /(?<=unknown option '(?:--[^=']*=|-[^-'])).+(?=')/;

/** A message of the command line, without the passwords that it may repeat from the arguments. */
export function withoutPasswords(message: string, args: readonly string[] = process.argv.slice(2)): string {
  let shown = message.replace(FLAG_VALUE, '***');
  for (const arg of args) {
    const [login, query] = [LOGIN.exec(arg)?.[1], QUERY.exec(arg)?.[1]];
    if (login !== undefined) shown = shown.replaceAll(login, '***@');
    if (query !== undefined) shown = shown.replaceAll(query, '?***');
  }
  return shown;
}
