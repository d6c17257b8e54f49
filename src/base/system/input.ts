/** Reads the files that users bring, from a disk, a pipe or a request. */

import { pipeline, Readable, type Transform } from 'node:stream';
import zlib from 'node:zlib';

import { messageOf, QuorliteError } from '../pure/errors.ts';
import { TextFileDecoder } from '../pure/text-file.ts';

/** The bytes of a file, in pieces of any size. */
export type Pieces = AsyncIterable<Uint8Array>;

/** Larger than zlib's default, because each piece costs a trip to its thread. */
const OUTPUT = { chunkSize: 262_144 };

/** The first bytes of the archives and compressed files that `decompressed` cannot read. */
const UNREADABLE: Readonly<Record<string, RegExp>> = {
  ZIP: /^504b0304/,
  '7z': /^377abcaf271c/,
  xz: /^fd377a585a00/,
  bzip2: /^425a683\d314159265359/,
};

/** A source of pieces, from which a reader can take an exact number of bytes. */
export class Input implements Pieces {
  readonly #source: AsyncIterator<Uint8Array>;
  #ahead: Buffer = Buffer.alloc(0);

  constructor(pieces: Pieces) {
    this.#source = pieces[Symbol.asyncIterator]();
  }

  /** Returns the next `length` bytes, or fewer at the end, without consuming them. */
  async peek(length: number): Promise<Buffer> {
    const pieces: Uint8Array[] = [this.#ahead];
    for (let ahead = this.#ahead.length; ahead < length;) {
      const next = await this.#source.next();
      if (next.done === true) break;
      pieces.push(next.value);
      ahead += next.value.length;
    }
    if (pieces.length > 1) this.#ahead = Buffer.concat(pieces);
    return this.#ahead.subarray(0, length);
  }

  /** Like `peek`, but consumes the bytes. */
  async take(length: number): Promise<Buffer> {
    const bytes = await this.peek(length);
    this.#ahead = this.#ahead.subarray(bytes.length);
    return bytes;
  }

  /** Yields the rest, and then closes the source. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    try {
      if (this.#ahead.length > 0) yield await this.take(this.#ahead.length);
      for (let next = await this.#source.next(); next.done !== true;) {
        yield next.value;
        next = await this.#source.next();
      }
    } finally {
      await this.close();
    }
  }

  /** Tells the source that nothing more is read. */
  async close(): Promise<void> {
    await this.#source.return?.();
  }
}

/**
 * Yields the content of a file, which may be compressed with gzip or zstd. Memory use does not
 * depend on the file, but the output has no limit: the reader must count it.
 *
 * @throws {QuorliteError} `invalid-request` if it is damaged, cut off, or another kind of archive
 */
export async function* decompressed(pieces: Pieces): AsyncGenerator<Uint8Array> {
  const input = new Input(pieces);
  try {
    const head = (await input.peek(10)).toString('hex');
    const [other] = Object.entries(UNREADABLE).find(([, start]) => start.test(head)) ?? [];
    if (other !== undefined) throw refused(`the file is a ${other} archive. Unpack it first`);
    if (head.startsWith('1f8b')) yield* through(input, zlib.createGunzip(OUTPUT), 'gzip');
    else if (!/^(?:28b52ffd|5.2a4d18)/.test(head)) yield* input;
    // Node's decompressor ignores what follows a frame, so each frame gets its own.
    else
      while ((await input.peek(1)).length > 0)
        yield* through(zstdFrame(input), zlib.createZstdDecompress(OUTPUT), 'zstd');
  } finally {
    await input.close();
  }
}

/** Yields the text of a file. `TextFileDecoder` describes `otherwise` and the errors. */
export async function* decoded(pieces: Pieces, otherwise = 'utf-8'): AsyncGenerator<string> {
  const decoder = new TextFileDecoder(otherwise);
  for await (const piece of pieces) yield decoder.push(piece);
  yield decoder.finish();
}

async function* through(pieces: Pieces, step: Transform, name: string): AsyncGenerator<Buffer> {
  try {
    // A failure of the source destroys `step`, whose iterator then throws it.
    yield* pipeline(Readable.from(pieces, { objectMode: false }), step, () => {});
  } catch (error) {
    if (!/^(?:Z|ZSTD)_/.test(String((error as NodeJS.ErrnoException).code))) throw error;
    throw refused(`the ${name} file is damaged or cut off (${messageOf(error)})`);
  }
}

/** Yields the next frame of `input`; see RFC 8878, section 3.1. */
async function* zstdFrame(input: Input): AsyncGenerator<Buffer> {
  const take = async (length: number): Promise<Buffer> => {
    const bytes = await input.take(length);
    if (bytes.length < length) throw refused('the zstd file is damaged or cut off');
    return bytes;
  };
  const start = await take(5);
  yield start;
  const flags = start.readUInt8(4);
  if (start.readUInt8(3) === 0x18) {
    // A skippable frame has only a length.
    const rest = await take(3);
    yield rest;
    for (let left = flags + rest.readUIntLE(0, 3) * 256; left > 0; left -= OUTPUT.chunkSize)
      yield await take(Math.min(left, OUTPUT.chunkSize));
    return;
  }
  const isSingleSegment = (flags & 0x20) !== 0;
  const sizeBytes = flags >> 6 === 0 ? Number(isSingleSegment) : 1 << (flags >> 6);
  yield await take(Number(!isSingleSegment) + ((1 << (flags & 3)) >> 1) + sizeBytes);
  for (let header = 0; (header & 1) === 0;) {
    header = Buffer.concat([await input.peek(3)], 3).readUIntLE(0, 3);
    const isOneByte = (header & 6) === 2;
    yield await take(3 + (isOneByte ? 1 : header >> 3));
  }
  if ((flags & 4) !== 0) yield await take(4);
}

function refused(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', reason);
}
