import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';

import { Child } from '../../child.ts';
import { sum } from '../processes.ts';
import type { WorkDone, WorkKind, WorkRow } from './work.ts';
import type { WriterJob } from './writer-process.ts';

const ROWS = ['commit', 'ten-writers'] as const;
const PROGRAM = new URL('./writer-process.ts', import.meta.url);

/** The time limit is above the busy timeout, so that a writer can starve. */
const CONTENDING = { synchronous: 'NORMAL', tries: 600, ms: 6000 } as const;

/** Processes that commit single rows to one database with a WAL. */
export const WRITERS_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: ({ stack, folder }) => {
    const path = `${folder}/writers.db`;
    const db = stack.use(new DatabaseSync(path));
    db.exec('PRAGMA journal_mode = WAL; CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
    const countRows = db.prepare('SELECT count(*) AS n FROM t');
    let rows = 0;
    const rowOf = (length: number, jobOf: (ms: number) => Omit<WriterJob, 'path'>): WorkRow => {
      const writers: Child<WriterJob, WorkDone>[] = [];
      const askAll = (job: WriterJob) => Promise.all(writers.map((writer) => writer.ask(job)));
      return {
        before: async () => {
          while (writers.length < length) writers.push(stack.use(new Child('writer', PROGRAM)));
          await askAll({ ...jobOf(0), path, tries: 0 });
        },
        run: async (ms) => {
          const beganAt = performance.now();
          const results = await askAll({ ...jobOf(ms), path });
          const count = sum(results.map((result) => result.count));
          const locked = sum(results.map((result) => Number(result.locked)));
          rows += count;
          return { count, locked, ms: performance.now() - beganAt };
        },
        check: () => Promise.resolve(assert.equal(countRows.get()?.['n'], rows)),
      };
    };
    return Promise.resolve({
      commit: rowOf(1, (ms) => ({ synchronous: 'FULL', tries: Number.MAX_SAFE_INTEGER, ms })),
      'ten-writers': rowOf(10, () => CONTENDING),
    });
  },
};
