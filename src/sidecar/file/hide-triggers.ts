import type { AppFile } from './app-file.ts';
import { PREFIX } from './layout.ts';
import { reducedTrigger } from './sql-text.ts';

/**
 * Hides triggers from this connection until it reads the schema again. Needs the write lock.
 *
 * Received rows must not be captured again. Nor may the application's triggers repeat what they did
 * on the node of origin, because those changes are replicated too. Only their statements that write
 * to a table outside `shared` remain, such as those that maintain a full-text index. With
 * `captures`, our own triggers remain too.
 *
 * node:sqlite cannot switch triggers off. So sqlite_schema is edited, loaded, and rolled back. The
 * edit is never committed, and the application's writes need no check of their origin.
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
