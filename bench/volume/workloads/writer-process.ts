/** Commits single rows to SQLite, one job at a time. */

import { DatabaseSync } from 'node:sqlite';

import type { WorkDone } from './work.ts';

/** A writer ends after `tries` commits, and begins none after `ms`. */
export interface WriterJob {
  readonly path: string;
  readonly synchronous: 'NORMAL' | 'FULL';
  readonly tries: number;
  readonly ms: number;
}

/** The default of Python, Rails and better-sqlite3. */
const BUSY_TIMEOUT_MS = 5000;

process.on('disconnect', () => process.exit());
process.on('message', (job) => process.send?.(write(job as WriterJob)));

function write({ path, synchronous, tries, ms }: WriterJob): WorkDone {
  using db = new DatabaseSync(path, { timeout: BUSY_TIMEOUT_MS });
  db.exec(`PRAGMA synchronous = ${synchronous}`);
  const insert = db.prepare('INSERT INTO t (v) VALUES (randomblob(100))');
  const beganAt = performance.now();
  let count = 0;
  let locked = 0;
  while (count + locked < tries && performance.now() - beganAt < ms) {
    try {
      insert.run();
      count++;
    } catch (error) {
      if (!String(error).includes('database is locked')) throw error;
      locked++;
    }
  }
  return { count, locked, ms: performance.now() - beganAt };
}
