/**
 * Declares methods of Node's Buffer that @types/node omits. They are the fastest way to convert between bytes
 * and latin1 strings.
 */
interface Buffer {
  latin1Slice(start?: number, end?: number): string;
  latin1Write(text: string, offset?: number, length?: number): number;
}
