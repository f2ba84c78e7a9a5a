import { expect, it, vi } from 'vitest';
import { nativeCrc } from '../../values/bytes/native-crc.js';
import { crc32c } from './crc32c.js';

vi.mock('../../values/bytes/native-crc.js', { spy: true });

const BYTES = Buffer.from(Array.from({ length: 70_000 }, (_, i) => (i * i) % 251));

it('computes the check value of CRC-32C with the library', () => {
  const native = vi.spyOn(nativeCrc()!, 'crc32c');
  expect(crc32c(Buffer.from('123456789'))).toBe(0xe3069283);
  expect(native).toHaveBeenCalledOnce();
});

it('gives the same checksums where the library has no binary', () => {
  for (const length of [...Array(300).keys(), 65_537]) {
    const part = BYTES.subarray(length % 17).subarray(0, length);
    const due = nativeCrc()!.crc32c(part);
    vi.mocked(nativeCrc).mockReturnValueOnce(null);
    expect(crc32c(part)).toBe(due);
  }
});
