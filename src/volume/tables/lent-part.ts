import { checksum } from '../../base/disk/crc.ts';
import type { PagePlace, StagedPages } from '../core/protocol.ts';
import { PartWriter } from './page-parts.ts';

/** Yields the page at each place in a mount's scratch files. Each is valid until the next. */
export type ReadLentPages = (places: Iterable<PagePlace>) => Iterable<Uint8Array>;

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
    const writer = new PartWriter(this.#numbers.length);
    let sum = 0;
    let at = 0;
    for (const page of this.#readPages(this.#places())) {
      writer.add(this.#numbers[at] as number, page);
      sum = checksum(page, sum);
      at++;
    }
    if (sum === this.#sum) return writer.part;
    const text = 'Cannot read a large commit from its scratch files: their bytes have changed';
    throw new Error(`${text}. Check the disk`);
  }

  *#places(): Iterable<PagePlace> {
    for (let at = 0; at < this.#numbers.length; at++)
      yield { ino: this.#inos[at] as number, position: this.#positions[at] as number };
  }
}
