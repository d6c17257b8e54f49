import type { AppFile } from './app-file.ts';
import { PREFIX } from './layout.ts';
import { reducedTrigger } from './sql-text.ts';

/**
 * Disables triggers on this connection until it reloads the schema. The caller must hold the write
 * lock.
 *
 * This is needed to write rows received from the cluster. There are two kinds of triggers:
 *
 * The sidecar's capture triggers record writes for replication. They would send the received rows
 * back to the cluster, so they are disabled unless `captures` is true.
 *
 * The application's triggers already ran on the node that wrote the row, so they are disabled too.
 * However, each node must maintain its own unreplicated tables, such as full-text indexes. Trigger
 * statements that write to those tables therefore stay active. `shared` lists the replicated
 * tables.
 *
 * node:sqlite has no option to disable triggers. Instead, this function edits sqlite_schema, makes
 * SQLite load the edited schema, and rolls the edit back. Other connections never see the edit, so
 * their triggers keep working.
 */
export function hideTriggers(
  file: AppFile,
  { shared, captures }: { readonly shared: ReadonlySet<string>; readonly captures: boolean },
): void {
  const isLocal = (table: string): boolean => !shared.has(table);
  const select = `SELECT rowid, name, sql FROM sqlite_schema WHERE type = 'trigger'`;
  file.exec('SAVEPOINT hide; PRAGMA writable_schema = ON');
  for (const [rowid, name, sql] of file.all<[bigint, string, string]>(select)) {
    if (captures && name.startsWith(PREFIX)) continue;
    const reduced = name.startsWith(PREFIX) ? null : reducedTrigger(sql, isLocal);
    if (reduced === null) file.run('DELETE FROM sqlite_schema WHERE rowid = ?', rowid);
    else file.run('UPDATE sqlite_schema SET sql = ? WHERE rowid = ?', reduced, rowid);
  }
  file.reloadSchema();
  file.exec('SELECT 1 FROM sqlite_schema LIMIT 0; ROLLBACK TO hide; RELEASE hide');
}
