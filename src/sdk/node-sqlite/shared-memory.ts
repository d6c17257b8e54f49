/**
 * In node:sqlite, connections share a database in memory through `cache=shared`. Our SQLite has no
 * shared cache, but its `memdb` VFS shares the databases whose names begin with a slash.
 */

import { foldName } from '../../base/pure/text.ts';
import { literal, tokensIn, unquote } from '../../sqlite/text/names.ts';
import type { Prepared } from '../../sqlite/wasm/connection.ts';
import { parseFileName } from '../driver/store/file-name.ts';
import type { Store } from '../driver/store/store.ts';

/** Returns the URI to open in place of `name`, or null unless that is shared and in memory. */
export function sharedMemoryOf(name: string): string | null {
  const { path, parameters, isFile } = parseFileName(name);
  if (isFile || path === '' || parameters.get('cache') !== 'shared') return null;
  return `file:/shared/${Buffer.from(path).toString('hex')}?vfs=memdb`;
}

/** `Store.prepare`, where an ATTACH may name such a database in a literal. */
export function prepareWithSharedMemory(store: Store, sql: string, from: number): Prepared {
  const prepared = store.prepare(sql, from);
  const own = sql.slice(from, prepared.end);
  if (!own.includes('cache=shared')) return prepared;
  const words = tokensIn(own).map(({ text }) => text);
  const at = words.findIndex((word) => !['attach', 'database'].includes(foldName(word)));
  const shared = at > 0 ? sharedMemoryOf(unquote(words[at] as string)) : null;
  if (shared === null) return prepared;
  prepared.statement?.finalize();
  const instead = own.replace(words[at] as string, literal(shared));
  return { statement: store.prepare(instead, 0).statement, end: prepared.end };
}
