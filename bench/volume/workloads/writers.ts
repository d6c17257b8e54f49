import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';

import { Child } from '../../child.ts';
import { sum } from '../processes.ts';
import type { WorkDone, WorkKind, WorkRow } from './work.ts';
import type { WriterJob } from './writer-process.ts';

const ROWS = ['commit', 'ten-writers', 'four-databases', 'four-databases-full'] as const;
const PROGRAM = new URL('./writer-process.ts', import.meta.url);

const FOUR = ['first', 'second', 'third', 'fourth'];

/** The time limit is above the busy timeout, so that a writer can starve. */
const CONTENDING = { synchronous: 'NORMAL', tries: 600, ms: 6000 } as const;

/** Processes that commit single rows with a WAL, to one database or each to its own. */
export const WRITERS_WORK: WorkKind<(typeof ROWS)[number]> = {
  rows: ROWS,
  prepare: ({ stack, folder }) => {
    const countersByPath = new Map<string, () => number>();
    const open = (path: string): void => {
      const db = stack.use(new DatabaseSync(path));
      db.exec('PRAGMA journal_mode = WAL; CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
      const query = db.prepare('SELECT count(*) AS n FROM t');
      countersByPath.set(path, () => Number(query.get()?.['n']));
    };
    const countRows = (): number => sum([...countersByPath.values()].map((count) => count()));
    let rows = 0;
    const rowOf = (
      names: readonly string[],
      jobOf: (ms: number) => Omit<WriterJob, 'path'>,
    ): WorkRow => {
      const writers: Child<WriterJob, WorkDone>[] = [];
      const paths = names.map((name) => `${folder}/${name}.db`);
      const askAll = (job: Omit<WriterJob, 'path'>) =>
        Promise.all(writers.map((writer, at) => writer.ask({ ...job, path: String(paths[at]) })));
      return {
        before: async () => {
          for (const path of paths) if (!countersByPath.has(path)) open(path);
          while (writers.length < paths.length)
            writers.push(stack.use(new Child('writer', PROGRAM)));
          await askAll({ ...jobOf(0), tries: 0 });
        },
        run: async (ms) => {
          const beganAt = performance.now();
          const results = await askAll(jobOf(ms));
          const count = sum(results.map((result) => result.count));
          const locked = sum(results.map((result) => Number(result.locked)));
          rows += count;
          return { count, locked, ms: performance.now() - beganAt };
        },
        check: () => Promise.resolve(assert.equal(countRows(), rows)),
      };
    };
    return Promise.resolve({
      commit: rowOf(['writers'], endless('FULL')),
      'ten-writers': rowOf(Array<string>(10).fill('writers'), () => CONTENDING),
      'four-databases': rowOf(FOUR, endless('NORMAL')),
      'four-databases-full': rowOf(FOUR, endless('FULL')),
    });
  },
};

function endless(synchronous: WriterJob['synchronous']) {
  return (ms: number) => ({ synchronous, tries: Number.MAX_SAFE_INTEGER, ms });
}
