import { parseInt64 } from '../../formats/index.js';

/** The keys behind the argument that says how many they are; none where that is wrong, which the command itself then says. */
export function countedKeys(at: number, argv: readonly string[], step = 1): readonly string[] {
  const count = Number(parseInt64(argv[at]) ?? 0);
  const last = at + 1 + (count - 1) * step;
  if (count < 1 || last >= argv.length) return [];
  const words = argv.slice(at + 1, last + 1);
  return step === 1 ? words : words.filter((_, i) => i % step === 0);
}
