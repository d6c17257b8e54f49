import { must } from '../../base/pure/assert.ts';
import {
  type BlobRef,
  type BlobSpan,
  chunksAround,
  isIntactChunk,
  storedAt,
  storedBytesOf,
} from './format.ts';

/** Gathers the intact chunks of a span from several copies of a blob. */
export class GatheredChunks {
  readonly ref: BlobRef;
  /** The stored form of each chunk that was found. */
  readonly found: Map<BlobSpan, Uint8Array> = new Map();
  readonly #span: BlobSpan;
  #missing: readonly BlobSpan[];

  constructor(ref: BlobRef, span: BlobSpan) {
    this.ref = ref;
    this.#span = span;
    this.#missing = chunksAround(ref, span);
  }

  /** From the first missing chunk to the last, or null if none is missing. */
  get missing(): BlobSpan | null {
    const [first] = this.#missing;
    const last = this.#missing.at(-1);
    return first === undefined || last === undefined ? null : { from: first.from, to: last.to };
  }

  /** Takes what is intact of one copy of `missing`. */
  take(stored: Uint8Array): void {
    const start = storedAt(must(this.missing, () => 'No chunk is missing').from);
    for (const chunk of this.#missing) {
      const at = storedAt(chunk.from) - start;
      const bytes = stored.subarray(at, at + storedBytesOf(chunk));
      if (isIntactChunk(this.ref, chunk, bytes)) this.found.set(chunk, bytes);
    }
    this.#missing = this.#missing.filter((chunk) => !this.found.has(chunk));
  }

  /** Copies the content of the span to the start of `into`. */
  copyContent(into: Uint8Array): void {
    for (const [chunk, bytes] of this.found) {
      const from = Math.max(chunk.from, this.#span.from);
      const to = Math.min(chunk.to, this.#span.to);
      into.set(bytes.subarray(from - chunk.from, to - chunk.from), from - this.#span.from);
    }
  }
}
