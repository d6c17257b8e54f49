import { DatabaseSync } from 'node:sqlite';

import type { Store } from './store.ts';

/**
 * Opens a store in the SQLite file `store.sqlite`.
 *
 * @example
 * await startNode({ address, coordinator, directory, store: sqliteStore });
 */
export function sqliteStore(directory: string): Store {
  const db = new DatabaseSync(`${directory}/store.sqlite`);
  // Lock the file exclusively. Otherwise a reader in another process could block the WAL checkpoint
  // that makes writes durable.
  db.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
    CREATE TABLE IF NOT EXISTS store (key TEXT PRIMARY KEY, value BLOB NOT NULL)`);
  const get = db.prepare('SELECT value FROM store WHERE key = ?');
  const keys = db.prepare('SELECT key FROM store WHERE key > ? ORDER BY key LIMIT ?');
  const set = db.prepare('REPLACE INTO store VALUES (?, ?)');
  const remove = db.prepare('DELETE FROM store WHERE key = ?');
  return {
    isDurable: true,
    get: (key) => (get.get(key)?.['value'] ?? null) as Uint8Array | null,
    keys: (after, limit) => keys.all(after, limit).map((row) => row['key'] as string),
    write: (batch) => {
      // No ROLLBACK is needed. An exception stops the node, and closing the database rolls back.
      db.exec('BEGIN');
      for (const [key, value] of batch) {
        if (value === null) remove.run(key);
        else set.run(key, value);
      }
      db.exec('COMMIT');
    },
    sync: () => db.exec('PRAGMA wal_checkpoint(FULL)'),
    close: () => db.close(),
  };
}
