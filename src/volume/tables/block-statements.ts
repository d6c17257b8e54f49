import type { Change } from '../../cluster/catalog/ask.ts';
import type { CutStep, WriteRun } from './content-steps.ts';
import { BLOCK_BITS, BLOCK_BYTES, blockAt } from './metadata-schema.ts';

const WRITE_PART = `INSERT INTO block VALUES (?1, CAST(zeroblob(?2) || ?3 AS BLOB))
  ON CONFLICT DO UPDATE SET data = CAST(substr(data, 1, ?2) || zeroblob(?2 - length(data)) || ?3 ||
  substr(data, ?2 + length(?3) + 1) AS BLOB)`;

const REPLACE_PART = 'REPLACE INTO block VALUES (?1, CAST(zeroblob(?2) || ?3 AS BLOB))';

/** Deletes those of the blocks from ?1 to ?2 whose data ends before the position ?3. */
const DELETE_COVERED = `DELETE FROM block WHERE id BETWEEN ?1 AND ?2
  AND id % (1 << ${BLOCK_BITS}) * ${BLOCK_BYTES} + length(data) <= ?3`;

/** Returns the first and the last block that a cut deletes. */
export function blocksOfCut({
  ino,
  size,
  oldSize,
}: Omit<CutStep, 'isDeferred'>): [low: bigint, high: bigint] {
  return [blockAt(ino, size + BLOCK_BYTES - 1), blockAt(ino, oldSize - 1)];
}

/** Makes the statements for the table `block` in one transaction. Call the methods in its order. */
export class BlockStatements {
  /** The ranges of blocks that are cut off, and too many to delete in this transaction. */
  #cuts: (readonly [low: bigint, high: bigint])[] = [];

  write({ ino, start, pieces }: Pick<WriteRun, 'ino' | 'start' | 'pieces'>): Change[] {
    const data = pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces);
    const statements: Change[] = [];
    for (let at = 0; at < data.length;) {
      const id = blockAt(ino, start + at);
      const offset = (start + at) % BLOCK_BYTES;
      const part = data.subarray(at, at + BLOCK_BYTES - offset);
      const isStale = this.#reuse(id);
      if (part.length === BLOCK_BYTES)
        statements.push(['REPLACE INTO block VALUES (?, ?)', id, part]);
      else statements.push([isStale ? REPLACE_PART : WRITE_PART, id, BigInt(offset), part]);
      at += part.length;
    }
    return statements;
  }

  /** For a write that goes to a blob. What it leaves of the blocks at its ends is never read. */
  cover({ ino, start, stop }: WriteRun): Change[] {
    const low = blockAt(ino, start + BLOCK_BYTES - 1);
    return [[DELETE_COVERED, low, blockAt(ino, stop - 1), BigInt(stop)]];
  }

  cut(step: CutStep): Change[] {
    const kept = BigInt(step.size % BLOCK_BYTES);
    const [low, high] = blocksOfCut(step);
    const statements: Change[] = [];
    if (kept > 0)
      statements.push(['UPDATE block SET data = substr(data, 1, ?) WHERE id = ?', kept, low - 1n]);
    if (step.isDeferred) this.#cuts.push([low, high]);
    else statements.push(['DELETE FROM block WHERE id BETWEEN ? AND ?', low, high]);
    return statements;
  }

  /** Returns the rows of `cut` for the deferred cuts. */
  finish(): Change[] {
    return this.#cuts.map((range): Change => ['INSERT INTO cut VALUES (?, ?)', ...range]);
  }

  /** Takes a block out of the ranges that will be deleted, and returns whether it was in one. */
  #reuse(id: bigint): boolean {
    const has = ([low, high]: readonly [bigint, bigint]): boolean => low <= id && id <= high;
    if (!this.#cuts.some(has)) return false;
    const divided = this.#cuts.flatMap((range) =>
      has(range) ? [[range[0], id - 1n] as const, [id + 1n, range[1]] as const] : [range],
    );
    this.#cuts = divided.filter(([low, high]) => low <= high);
    return true;
  }
}
