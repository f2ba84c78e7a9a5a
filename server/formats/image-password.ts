import { readFileSync } from 'node:fs';

/** The password as other Redis images take it. Throws if its file cannot be read. */
export function imagePassword(
  env: Readonly<Record<string, string | undefined>> = process.env,
): string | undefined {
  const { REDIS_PASSWORD: password, REDIS_PASSWORD_FILE: file } = env;
  if (!file) return password || undefined;
  try {
    return readFileSync(file, 'utf8').replace(/^\uFEFF|[\r\n]+$/g, '') || undefined;
  } catch (error) {
    throw new Error(`REDIS_PASSWORD_FILE cannot be read: ${(error as NodeJS.ErrnoException).code}`);
  }
}
