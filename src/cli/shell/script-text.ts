import { isUtf8 } from 'node:buffer';

import { QuorliteError } from '../../base/pure/errors.ts';
import { Input, type Pieces } from '../../base/system/input.ts';
import { contentOf } from '../../sqlite/load/content.ts';

const LINE_FEED = 0x0a;

/** Matches a start that no other kind of file has. */
const PLAIN_START = /^(?!SQ|PK|BZ|7z|[P-_]\*)[\t-\r -~]*$/;

/** In a line that is not UTF-8, a byte above 127 becomes the lone surrogate this much higher. */
const RAW_BASE = 0xdc00;

/**
 * Yields a script in whole lines. It may be compressed, or in UTF-16.
 *
 * @throws {QuorliteError} `invalid-request` for another kind of file
 */
export async function* scriptText(file: Pieces): AsyncGenerator<string> {
  const input = new Input(file);
  // A program may wait for the answer to its first line, so look further only if necessary.
  const isPlain = PLAIN_START.test((await input.peek(2)).toString('latin1'));
  const { kind, pieces } = isPlain ? { kind: 'script', pieces: input } : await contentOf(input);
  let [rest, isFirst]: [Uint8Array[], boolean] = [[], true];
  for await (const piece of pieces) {
    if (kind === 'database') throw refused('it is a SQLite database. Load it with .restore');
    const end = piece.lastIndexOf(LINE_FEED) + 1;
    if (end > 0) {
      yield textOf(Buffer.concat([...rest, piece.subarray(0, end)]), isFirst);
      [rest, isFirst] = [[], false];
    }
    rest.push(piece.subarray(end));
  }
  const last = textOf(Buffer.concat(rest), isFirst);
  if (isFirst && /\r./s.test(last) && last.includes('--'))
    throw refused('its lines end with CR, which does not end a comment. Load it with .restore');
  yield last;
}

/** Whether `text` from `scriptText` stands for bytes that are not UTF-8. */
export function hasRawBytes(text: string): boolean {
  return !text.isWellFormed();
}

/** Returns the bytes from which `scriptText` has made `text`. */
export function bytesOfText(text: string): Buffer {
  if (!hasRawBytes(text)) return Buffer.from(text);
  const parts = text.split(/([\udc80-\udcff]+)/u);
  // Latin-1 keeps the low byte of each character.
  return Buffer.concat(parts.map((part, at) => Buffer.from(part, at % 2 ? 'latin1' : 'utf8')));
}

function textOf(file: Buffer, isFirst: boolean): string {
  const bytes = isFirst && file.toString('hex', 0, 3) === 'efbbbf' ? file.subarray(3) : file;
  if (isUtf8(bytes)) return bytes.toString();
  return bytes.toString('latin1').replaceAll(/[^\n]+/g, (line) => {
    const own = Buffer.from(line, 'latin1');
    if (isUtf8(own)) return own.toString();
    return line.replaceAll(/[\x80-\xff]/g, (one) =>
      String.fromCharCode(RAW_BASE + one.charCodeAt(0)),
    );
  });
}

function refused(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', reason);
}
