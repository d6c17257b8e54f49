/** Says whose backups a cluster may continue, because it has taken the place of their writer. */

import { noted, readNotes } from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';

/** The backup from which an automatic restore has made a cluster. */
export interface RestoredBackup {
  readonly object: string;
  readonly fingerprint: string;
  /** The calendar time of the restore. */
  readonly atMs: number;
}

/** Where the data of a cluster comes from. */
export interface Ancestry {
  /**
   * The clusters from which it was recovered or restored, each with the calendar time of that. A
   * restore counts only if the cluster continues the archive, which a trial does not.
   */
  readonly clusters: readonly { readonly cluster: string; readonly atMs: number }[];
  readonly backup: RestoredBackup | null;
}

/** Reads the ancestry of this node's cluster. */
export async function readAncestry({ agent, table, node }: Parts): Promise<Ancestry> {
  await agent.catchUp(STEP_MS);
  const { restoredFrom, since, restoredBackup } = await readNotes(table);
  const isRestored = restoredFrom !== undefined && since !== undefined;
  const archived = isRestored ? [{ cluster: restoredFrom, atMs: Number(since) }] : [];
  return {
    clusters: [...node.host.identity.succession.predecessors, ...archived],
    backup: restoredBackup === undefined ? null : (JSON.parse(restoredBackup) as RestoredBackup),
  };
}

/** Stores in the catalog that the cluster was made from `backup`. It can be repeated. */
export async function noteRestoredBackup({ table }: Parts, backup: RestoredBackup): Promise<void> {
  await table.change(noted({ restoredBackup: JSON.stringify(backup) }), STEP_MS);
}
