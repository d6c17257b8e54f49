/** Judges the output of probe.py, without asking quorlite who has held a volume. */

import assert from 'node:assert/strict';

/** A record that was appended to the file `writers` of a volume, and synced. */
export interface ProbeWrite {
  readonly volume: string;
  /** One mount on one machine. */
  readonly writer: string;
  readonly record: string;
  readonly offset: number;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** Fails if a mount has completed a write that began after a later mount had completed one. */
export function checkOneWriter(writes: readonly ProbeWrite[]): void {
  const inOrder = writes.toSorted((one, other) => one.beganMs - other.beganMs);
  const mounts = [...Map.groupBy(inOrder, ({ writer }) => writer).values()];
  for (const [at, [first]] of mounts.entries()) {
    const earlier = mounts.slice(0, at).flat();
    const late = earlier.filter(({ beganMs }) => beganMs > first.endedMs);
    assert.deepEqual({ first, late }, { first, late: [] });
  }
}

/** Fails unless each record is at its offset. Two writers would have used the same offsets. */
export function checkRecords(writes: readonly ProbeWrite[], file: string): void {
  assert.deepEqual(
    writes.filter(({ record, offset }) => !file.startsWith(record.trimEnd(), offset)),
    [],
  );
}
