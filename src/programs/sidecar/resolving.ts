// A received row that violates a constraint waits. It is tried again after the file has caught up
// with the cluster, because the row that makes room for it may be on its way.

import { WAITING } from './file/layout.ts';
import type { Upkept } from './upkeep.ts';

/** For each shard, a log index that the file must reach. */
export class Barrier {
  #indexes: number[] | null = null;

  get isSet(): boolean {
    return this.#indexes !== null;
  }

  set(indexes: readonly number[]): void {
    this.#indexes = [...indexes];
  }

  clear(): void {
    this.#indexes = null;
  }

  /**
   * Ends the wait for a shard that has nothing more to send. The entry with its index may never
   * arrive, because a shard sends only entries that change rows.
   */
  onCaughtUp(shard: number): void {
    if (this.#indexes !== null) this.#indexes[shard] = 0;
  }

  /** Returns the shards whose index in `applied` is too low. */
  behind(applied: readonly number[]): readonly number[] {
    const indexes = this.#indexes ?? [];
    return indexes.flatMap((index, shard) => (index > (applied[shard] ?? 0) ? [shard] : []));
  }
}

/** Returns the log index that each shard has now. */
export function endsOf({ applied, store }: Upkept): Promise<readonly number[]> {
  return Promise.all(applied.map((_, shard) => store.catchUp(shard)));
}

/** Receives up to the barrier, or else decides about a batch of rows. False if none waits. */
export async function resolveNext(replicator: Upkept, barrier: Barrier): Promise<boolean> {
  const { replica } = replicator;
  const { file } = replica;
  const hasWaiting = (condition: string): boolean =>
    file.number(`SELECT 1 FROM ${WAITING} WHERE ${condition} LIMIT 1`) === 1;
  if (!replicator.isReady || replica.role !== 'peer' || !hasWaiting('true')) return false;
  // Skip tables that have a unique index on this node but not on the others. A uniqueness
  // conflict is resolved by deleting a row on all nodes. That would be wrong here, because the
  // row is valid on the nodes without the index.
  const { tables, disputed } = replica;
  const slots = [...tables.values()].map(({ tracked }) => tracked.slot);
  const isDecidable = `slot IN (${slots.filter((slot) => !disputed.includes(slot)).join()})`;
  if (!hasWaiting(isDecidable) || replicator.incomplete.length > 0) return false;
  if (!barrier.isSet) {
    const ends = await endsOf(replicator);
    await file.write(() => file.exec(`UPDATE ${WAITING} SET is_due = ${isDecidable}`));
    barrier.set(ends);
  }
  const behind = barrier.behind(replicator.applied);
  if (behind.length > 0) await replicator.receive(behind);
  else if (
    (await replica.merge((merge) => merge.resolve(replica.tables))) &&
    !hasWaiting(`is_due AND ${isDecidable}`)
  )
    barrier.clear();
  return true;
}
