/** A command as RESP has it: an array of bulk strings. */
export function commandBytes(argv: readonly (string | Buffer)[]): Buffer {
  const parts = argv.flatMap((one) => {
    const bytes = Buffer.from(one);
    return [Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from('\r\n')];
  });
  return Buffer.concat([Buffer.from(`*${argv.length}\r\n`), ...parts]);
}

/** A longer argument is not joined with others: together they could exceed V8's longest string. */
const JOINED_BYTES = 1 << 20;

/** The same for many commands whose arguments are latin1 strings, in a few buffers. */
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
