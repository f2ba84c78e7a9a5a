/** Encodes a command in RESP, as an array of bulk strings. */
export function commandBytes(argv: readonly (string | Buffer)[]): Buffer {
  const parts = argv.flatMap((one) => {
    const bytes = Buffer.from(one);
    return [Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n')];
  });
  return Buffer.concat([Buffer.from(`*${argv.length}\r\n`), ...parts]);
}

/**
 * The size up to which arguments are joined into one string. Joining without a limit could exceed V8's
 * maximum string length.
 */
const JOINED_BYTES = 1 << 20;

/** Encodes several commands in RESP, into a few buffers. The arguments are latin1 strings. */
export function pipelineBytes(commands: readonly (readonly string[])[]): Buffer[] {
  const buffers: Buffer[] = [];
  let text = '';
  for (const argv of commands) {
    text += `*${argv.length}\r\n`;
    for (const one of argv) {
      if (text.length + one.length <= JOINED_BYTES) text += `$${one.length}\r\n${one}\r\n`;
      else {
        buffers.push(Buffer.from(`${text}$${one.length}\r\n`, 'latin1'), Buffer.from(one, 'latin1'));
        text = '\r\n';
      }
    }
  }
  buffers.push(Buffer.from(text, 'latin1'));
  return buffers;
}
