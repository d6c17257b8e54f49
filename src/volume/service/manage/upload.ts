/**
 * The bytes in which `quorlite volume create --from` sends a folder; see docs/internals/wire.md.
 * The client reads the folder, so a request names no path of the node's machine.
 */

import { ByteWriter, encodeText, NO_BYTES } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { Input, type Pieces } from '../../../base/system/input.ts';
import { MODE } from '../../core/inode.ts';
import { PAGE_BYTES, PIECE_BYTES } from '../../core/protocol.ts';
import { usablePageCount } from '../../core/sqlite-format.ts';
import { holeOf, isHole } from '../../tables/holes.ts';
import type { SourceEntry } from '../../tables/local-folder.ts';
import { describeEntry, malformedUpload, parseEntry, type UploadedEntry } from './upload-entry.ts';

/** The latest version. Version 1 has no frames for holes. */
export const UPLOAD_VERSION = 2;

/** Added to the length of a frame that stands for so many zeros, and has no bytes. */
const HOLE_FLAG = 2 ** 31;

/** A chunk is sent at this size. The frames of holes are tiny, but may come slowly. */
const CHUNK = { bytes: 65_536, frames: 256 };

/** Yields an upload. If `entries` fails, it lacks its end, and makes no volume. */
export async function* encodeUpload(request: object, entries: AsyncIterable<SourceEntry>): Pieces {
  const linked = new Set<string>();
  yield jsonFrame({ version: UPLOAD_VERSION, ...request });
  for await (const entry of entries) {
    yield jsonFrame(describeEntry(entry));
    if (!hasContent(entry, linked)) continue;
    for await (const piece of entry.read()) yield isHole(piece) ? holeFrame(piece) : frame(piece);
    yield frame(NO_BYTES);
  }
  yield frame(NO_BYTES);
}

/** Joins small frames, because each chunk of a request has its cost on both sides. */
export async function* inChunks(frames: Pieces): Pieces {
  const waiting: Uint8Array[] = [];
  let bytes = 0;
  for await (const next of frames) {
    waiting.push(next);
    bytes += next.length;
    if (bytes < CHUNK.bytes && waiting.length < CHUNK.frames) continue;
    yield waiting.length === 1 ? next : Buffer.concat(waiting);
    waiting.length = 0;
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}

/** Call `request`, and then `entries`. Both throw `invalid-request` for a malformed upload. */
export class UploadReader {
  readonly #input: Input;
  /** The directories above the next entry, each with the last name in it. */
  readonly #open: { readonly prefix: string; last: string }[] = [];
  #leftBytes = Infinity;
  #hasHoles = false;

  constructor(pieces: Pieces) {
    this.#input = new Input(pieces);
  }

  async request(): Promise<Record<string, unknown>> {
    const { version, ...request } = objectIn(await this.#frame());
    this.#hasHoles = version === UPLOAD_VERSION;
    if (version === 1 || version === UPLOAD_VERSION) return request;
    throw new QuorliteError('wrong-version', "the upload is of another release than the node's");
  }

  /** The caller reads each file under its first name, before it takes the next entry. */
  async *entries(maxBytes: number | null): AsyncIterable<SourceEntry> {
    this.#leftBytes = maxBytes ?? Infinity;
    let bytes = await this.#frame();
    do {
      const entry = parseEntry(objectIn(bytes));
      this.#place(entry);
      yield { ...entry, read: () => this.#content(entry) };
      bytes = await this.#frame();
    } while (bytes.length > 0);
    if ((await this.#input.peek(1)).length > 0) throw malformedUpload('bytes follow its end');
  }

  /** The order proves that each name is new, and is in a directory. */
  #place({ path, attributes }: UploadedEntry): void {
    const isDirectory = (attributes.mode & MODE.type) === MODE.directory;
    if (this.#open.length === 0 && path === '' && isDirectory)
      return void this.#open.push({ prefix: '', last: '' });
    const prefix = path.slice(0, path.lastIndexOf('/') + 1);
    const name = path.slice(prefix.length);
    this.#open.length = this.#open.findLastIndex((one) => one.prefix === prefix) + 1;
    const parent = this.#open.at(-1);
    if (parent === undefined || name <= parent.last)
      throw malformedUpload(`${JSON.stringify(path)} is out of order`);
    parent.last = name;
    if (isDirectory) this.#open.push({ prefix: `${path}/`, last: '' });
  }

  async *#content({ path, attributes, isDatabase }: UploadedEntry): Pieces {
    const wrong = (): Error => malformedUpload(`${JSON.stringify(path)} has the wrong length`);
    let piece = await this.#frame();
    let missing = attributes.size;
    if (isDatabase) {
      const pageCount = usablePageCount(piece);
      if (pageCount === null) throw malformedUpload(`${JSON.stringify(path)} is no database`);
      missing = pageCount * PAGE_BYTES;
    }
    this.#leftBytes -= missing;
    if (this.#leftBytes < 0)
      throw new QuorliteError('too-large', 'the files exceed its size limit. Raise --max-size');
    for (; piece.length > 0; piece = await this.#frame()) {
      if (piece.length > missing || (isDatabase && piece.length % PAGE_BYTES !== 0)) throw wrong();
      missing -= piece.length;
      // The store keeps the piece, which must not hold a larger buffer.
      yield isHole(piece) && !isDatabase ? piece : new Uint8Array(piece);
    }
    if (missing > 0) throw wrong();
  }

  async #frame(): Promise<Uint8Array> {
    const length = (await this.#take(4)).readUInt32LE();
    const holeBytes = this.#hasHoles ? length - HOLE_FLAG : 0;
    if (holeBytes > 0 && holeBytes <= PIECE_BYTES) return holeOf(holeBytes);
    if (length > PIECE_BYTES) throw malformedUpload(`a frame has more than ${PIECE_BYTES} bytes`);
    return await this.#take(length);
  }

  async #take(length: number): Promise<Buffer> {
    const bytes = await this.#input.take(length).catch((cause: unknown) => {
      throw QuorliteError.from(cause, 'invalid-request');
    });
    if (bytes.length < length) throw malformedUpload('it is cut off');
    return bytes;
  }
}

function hasContent({ attributes, identity }: SourceEntry, linked: Set<string>): boolean {
  if ((attributes.mode & MODE.type) !== MODE.file) return false;
  if (identity === null) return true;
  const isFirst = !linked.has(identity);
  linked.add(identity);
  return isFirst;
}

function frame(bytes: Uint8Array): Uint8Array {
  return new ByteWriter(4 + bytes.length).u32(bytes.length).raw(bytes).view();
}

function holeFrame({ length }: Uint8Array): Uint8Array {
  return new ByteWriter(4).u32(HOLE_FLAG + length).view();
}

function jsonFrame(value: object): Uint8Array {
  return frame(encodeText(JSON.stringify(value)));
}

function objectIn(bytes: Uint8Array): Record<string, unknown> {
  try {
    return { ...(JSON.parse(Buffer.from(bytes).toString()) as object) };
  } catch {
    throw malformedUpload('a frame is not JSON');
  }
}
