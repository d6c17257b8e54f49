/**
 * Lets the mount read a large file from the node's blobs, so that a scan wakes the node once for
 * each extent. The node answers all else, and repairs what fails its checksum here.
 */

import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { isSystemError } from '../../base/system/failures.ts';
import { GatheredChunks } from '../../database/blobs/chunks.ts';
import {
  BLOB_BYTES_MAX,
  BLOB_CHUNK_BYTES,
  storedAt,
  storedBytesOf,
} from '../../database/blobs/format.ts';
import {
  type InodeNumber,
  type LocalExtent,
  type Message,
  PIECE_BYTES,
  type Question,
} from '../core/protocol.ts';

/** A range of a file, with the extent that has it. Without one, the node reads the range. */
interface KnownRange {
  readonly start: number;
  readonly stop: number;
  readonly extent: LocalExtent | null;
}

type AskExtent = (question: Extract<Question, { kind: 'extent' }>) => LocalExtent | null;

/** A shorter read may be the only one of its extent, and is not worth another question. */
const SCAN_BYTES_LEAST = 262_144;

/** So many files can be scanned at a time. */
const FILES_MAX = 64;

/** The direct reads of one volume. */
export class DirectReads {
  readonly #ask: AskExtent;
  readonly #known = new Map<InodeNumber, KnownRange>();
  /** Room for the chunks around the largest read. */
  readonly #stored = Buffer.allocUnsafeSlow(storedAt(PIECE_BYTES + 2 * BLOB_CHUNK_BYTES));

  constructor(ask: AskExtent) {
    this.#ask = ask;
  }

  /** Call it with each message for the store. */
  onMessage(message: Message): void {
    if (message.kind !== 'changes' || this.#known.size === 0) return;
    for (const change of message.changes)
      if (change.kind === 'write' || change.kind === 'cut') this.#known.delete(change.ino);
  }

  /** Returns the answer to a question, or null if the node must give it. */
  answer(question: Question): Uint8Array | null {
    if (question.kind !== 'bytes' || question.length < SCAN_BYTES_LEAST) return null;
    const { ino, position, length } = question;
    const bytes = Buffer.allocUnsafe(length);
    for (let at = position; at < position + length;) {
      const { extent, stop } = this.#rangeAt(ino, at);
      if (extent === null) return null;
      if (!this.#read(extent, at, bytes.subarray(at - position, stop - position))) {
        this.#known.delete(ino);
        return null;
      }
      at = stop;
    }
    return bytes;
  }

  #rangeAt(ino: InodeNumber, position: number): KnownRange {
    const known = this.#known.get(ino);
    if (known !== undefined && known.start <= position && position < known.stop) return known;
    const extent = this.#ask({ kind: 'extent', ino, position });
    const { start, stop } = extent ?? { start: position, stop: position + BLOB_BYTES_MAX };
    const range = { start, stop, extent };
    if (this.#known.size === FILES_MAX) this.#known.clear();
    this.#known.set(ino, range);
    return range;
  }

  #read({ path, ref, start, offset }: LocalExtent, position: number, into: Uint8Array): boolean {
    const from = offset + position - start;
    const chunks = new GatheredChunks(ref, { from, to: from + into.length });
    const span = must(chunks.missing, () => 'A read is empty');
    const stored = this.#stored.subarray(0, storedBytesOf(span));
    chunks.take(stored.subarray(0, readFileAt(path, storedAt(span.from), stored)));
    chunks.copyContent(into);
    return chunks.missing === null;
  }
}

/** Returns how many bytes were read. The node may have moved them, and deleted the blob. */
function readFileAt(path: string, position: number, into: Uint8Array): number {
  let descriptor: number | null = null;
  try {
    descriptor = fs.openSync(path, 'r');
    return fs.readSync(descriptor, into, 0, into.length, position);
  } catch (error) {
    if (isSystemError(error)) return 0;
    throw error;
  } finally {
    if (descriptor !== null) fs.closeSync(descriptor);
  }
}
