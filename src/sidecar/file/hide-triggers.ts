import type { AppFile } from './app-file.ts';
import { PREFIX } from './layout.ts';
import { reducedTrigger } from './sql-text.ts';

/**
 * Hides triggers from this connection until it reads the schema again. Needs the write lock.
 *
 * Rows received from the cluster must not fire the sidecar's capture triggers, or they would be
 * sent again. They must not fire the application's triggers either: those already ran on the node
 * that wrote the row, and their changes are replicated too. The exception is trigger statements
 * that write to a local table (one not in `shared`), such as a full-text index. These stay active.
 * If `captures` is true, the capture triggers also stay active.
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
