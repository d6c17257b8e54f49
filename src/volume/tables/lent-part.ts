import { checksum } from '../../base/disk/crc.ts';
import { PAGE_BYTES, type PagePlace, type StagedPages } from '../core/protocol.ts';

/** Yields the page at each place in a mount's scratch files. Each is valid until the next. */
export type ReadLentPages = (places: Iterable<PagePlace>) => Iterable<Uint8Array>;

const NUMBER_BYTES = 4;

/** A part of a staged commit. It keeps only where the mount has its pages, and their checksum. */
export class LentPart {
  readonly #readPages: ReadLentPages;
  readonly #numbers: Uint32Array;
  readonly #inos: Float64Array;
  readonly #positions: Float64Array;
  readonly #sum: number;

  constructor({ numbers, inos, positions, sum }: StagedPages, readPages: ReadLentPages) {
    this.#readPages = readPages;
    this.#numbers = Uint32Array.from(numbers);
    this.#inos = Float64Array.from(inos);
    this.#positions = Float64Array.from(positions);
    this.#sum = sum;
  }

  /**
   * Returns the pages in the form of `PagePart.pages`.
   *
   * @throws {Error} if they have changed. No other copy exists, so the tenure must end
   */
  read(): Uint8Array {
    const part = Buffer.allocUnsafe(this.#numbers.length * (NUMBER_BYTES + PAGE_BYTES));
    let sum = 0;
    let at = 0;
    for (const page of this.#readPages(this.#places())) {
      const start = at * (NUMBER_BYTES + PAGE_BYTES);
      part.writeUInt32LE(this.#numbers[at] as number, start);
      part.set(page, start + NUMBER_BYTES);
      sum = checksum(page, sum);
      at++;
    }
    if (sum === this.#sum) return part;
    const text = 'Cannot read a large commit from its scratch files: their bytes have changed';
    throw new Error(`${text}. Check the disk`);
  }

  *#places(): Iterable<PagePlace> {
    for (let at = 0; at < this.#numbers.length; at++)
      yield { ino: this.#inos[at] as number, position: this.#positions[at] as number };
  }
}
