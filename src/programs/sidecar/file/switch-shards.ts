import { unbind } from '../schema/match.ts';
import { loadTracked, saveTracked } from '../schema/tracked.ts';
import type { AppFile } from './app-file.ts';
import { OUTBOX, VERSIONS, WAITING } from './layout.ts';

/** Makes a file forget what it knows of other shards than `ids`. Needs the write lock. */
export function switchShards(file: AppFile, ids: readonly string[]): void {
  const [first] = file.get('shards');
  const isNewSchema = first !== ids[0];
  for (const one of loadTracked(file)) {
    // A new cluster numbers the columns from 1. Lineages and digests refer to the old numbers.
    if (isNewSchema && one.columns.some(({ id }, at) => id !== at + 1))
      file.run(`UPDATE ${VERSIONS} SET lineage = NULL, digests = NULL WHERE slot = ?`, one.slot);
    saveTracked(file, {
      ...(isNewSchema ? unbind(one) : one),
      needsResend: first !== undefined,
    });
  }
  // A file without versions cannot have missed a deletion.
  if (first === undefined) file.set('seen', Math.floor(file.clock.calendar()));
  // The new shards will assign new table ids. Discard the queued incoming and outgoing rows,
  // because they carry the old ids.
  if (isNewSchema)
    file.exec(`DELETE FROM ${VERSIONS} WHERE (slot, key) IN (SELECT slot, key FROM ${WAITING});
      DELETE FROM ${WAITING}; DELETE FROM ${OUTBOX}`);
  file.set('shards', ids);
  file.set('applied', []);
  if (isNewSchema) file.set('tenure', null);
}
