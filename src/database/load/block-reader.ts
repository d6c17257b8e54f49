import type { DiskFile } from '../../base/disk/disk.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';

const BLOCK_BYTES = 32 * PAGE_BYTES;

/** A run of reads may skip a few pages, which belong to other trees. */
const STEP_BYTES_MAX = 4 * PAGE_BYTES;

/** A shorter run may be the overflow pages of one row, between random reads. */
const RUN_MIN = 4;

/**
 * Reads a file in large blocks while the positions are close to each other, in either direction.
 * SQLite checks the pages of a tree from the last to the first.
 */
export class BlockReader implements Pick<DiskFile, 'read'> {
  readonly #file: Pick<DiskFile, 'read'>;
  readonly #block = Buffer.allocUnsafeSlow(BLOCK_BYTES);
  /** The part of the file that is in the block. */
  #start = 0;
  #end = 0;
  #lastPosition = 0;
  #run = 0;

  constructor(file: Pick<DiskFile, 'read'>) {
    this.#file = file;
  }

  read(into: Uint8Array, position: number): number {
    this.#run = Math.abs(position - this.#lastPosition) <= STEP_BYTES_MAX ? this.#run + 1 : 0;
    this.#lastPosition = position;
    if (this.#run >= RUN_MIN && !this.#has(into, position)) {
      this.#start = position - (position % BLOCK_BYTES);
      this.#end = this.#start;
      this.#end += this.#file.read(this.#block, this.#start);
    }
    if (!this.#has(into, position)) return this.#file.read(into, position);
    return this.#block.copy(into, 0, position - this.#start);
  }

  /** Call it when the file changes. */
  forget(): void {
    this.#end = this.#start;
    this.#run = 0;
  }

  #has({ length }: Uint8Array, position: number): boolean {
    return position >= this.#start && position + length <= this.#end;
  }
}
