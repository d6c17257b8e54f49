/** The first step of every load: finds out what a file is, and unpacks it. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { encodingOf } from '../../base/pure/text-file.ts';
import { decoded, decompressed, Input, type Pieces } from '../../base/system/input.ts';
import { FILE_HEADER_BYTES, type FileHeader, isDatabase, readFileHeader } from './file-header.ts';

/** This many bytes are searched for signs that a file is not text. */
const HEAD_BYTES = 512;

/** No gzip file grows more than this. A zstd file that does is refused, unless it stays small. */
export const GROWTH_MAX = 1100;

/** A compressed file may unpack to this many bytes more than `GROWTH_MAX` allows. */
export const FREE_GROWTH_BYTES = 268_435_456;

/** An uncompressed SQLite database, or an SQL script that is not in UTF-16. */
export type Content =
  | { readonly kind: 'database'; readonly header: FileHeader; readonly pieces: Pieces }
  | { readonly kind: 'script'; readonly pieces: Pieces };

/**
 * Reads the start of a file. The caller must iterate over the returned `pieces`.
 *
 * @throws {QuorliteError} also from `pieces`: `invalid-request` if the file is of another kind or
 *   damaged, `too-large` if it grows too much
 */
export async function contentOf(file: Pieces): Promise<Content> {
  const input = new Input(unpacked(file));
  try {
    const head = await input.peek(HEAD_BYTES);
    if (isDatabase(head)) {
      if (head.length < FILE_HEADER_BYTES) throw refused('it is truncated');
      return { kind: 'database', header: readFileHeader(head), pieces: input };
    }
    if (encodingOf(head) !== 'utf-8') return { kind: 'script', pieces: asUtf8(input) };
    // A script can have any byte in a string, but it starts with plain text.
    const isPlain = /^(?:\xef\xbb\xbf)?[\t-\r -~]{8}/.test(head.toString('latin1'));
    if (isPlain || head.every((byte) => byte >= 9)) return { kind: 'script', pieces: input };
    throw refused('it is not a SQLite database, and neither is it SQL. It may be encrypted');
  } catch (error) {
    await input.close();
    throw explained(error);
  }
}

async function* unpacked(file: Pieces): AsyncGenerator<Uint8Array> {
  let [read, made] = [0, 0];
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const piece of file) {
      read += piece.length;
      yield piece;
    }
  }
  try {
    for await (const piece of decompressed(counted())) {
      made += piece.length;
      if (made > FREE_GROWTH_BYTES + GROWTH_MAX * read) {
        const text = `it expands to more than ${GROWTH_MAX} times its size. Decompress it first`;
        throw new QuorliteError('too-large', `Cannot load the file: ${text}`);
      }
      yield piece;
    }
  } catch (error) {
    throw explained(error);
  }
}

async function* asUtf8(pieces: Pieces): AsyncGenerator<Uint8Array> {
  try {
    for await (const text of decoded(pieces)) yield Buffer.from(text);
  } catch (error) {
    throw explained(error);
  }
}

/** Says what was tried, unless the error already does. */
function explained(error: unknown): unknown {
  const isBare = error instanceof QuorliteError && !error.message.startsWith('Cannot ');
  return isBare && error.code === 'invalid-request' ? refused(error.message) : error;
}

function refused(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot load the file: ${reason}`);
}
