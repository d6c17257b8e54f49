import assert from 'node:assert/strict';
import { test } from 'node:test';

import { statementOf } from '../../sqlite/execute/client.suite.ts';
import { OverBudget } from '../../sqlite/execute/watch.ts';
import { DEFAULT_LIMITS } from '../../sqlite/execute/work.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';
import { PatchedFiles, startSqlite } from '../../sqlite/wasm/database.suite.ts';
import { LazyRunner } from './lazy-runner.ts';

const BUDGET = { ms: Infinity, steps: Infinity, valueBytesMax: 1e6, resultBytesMax: 1e6 };

test('a full-text index stays intact whichever page read a write gives up at', () => {
  let readsLeft = Infinity;
  const files = new PatchedFiles((_name, file) => ({
    read: (...where) => {
      if (readsLeft-- === 0) throw new OverBudget();
      return file.read(...where);
    },
  }));
  const sqlite = startSqlite({ files });
  const runner = new LazyRunner({
    connections: {
      open: () => sqlite.open('test.db', { readOnly: false }),
      used() {},
      closed() {},
    },
    now: () => 0,
    pragmas: () => '',
    recorder: () => null,
    version: () => 0,
  });
  const run = (...said: string[]) => {
    const statements = said.map(statementOf);
    const format = formatToNumber(PLAIN_FORMAT);
    const work = { statements, transaction: false, rows: true, format, mode: 'write' } as const;
    return runner.run(work, { ...DEFAULT_LIMITS, budget: BUDGET }, 0);
  };
  const insert = "INSERT INTO f VALUES ('a word')";
  run('CREATE VIRTUAL TABLE f USING fts5(a)', insert);
  let reads = 0;
  for (let hasGivenUp = true; hasGivenUp; reads++) {
    run('PRAGMA shrink_memory');
    readsLeft = reads;
    hasGivenUp = run('BEGIN', insert, 'ROLLBACK').kind === 'unfinished';
    readsLeft = Infinity;
    const { results } = run(insert, 'PRAGMA integrity_check');
    assert.match(Buffer.from(results).toString(), /\[\["ok"\]\]/, `after read ${reads}`);
  }
  assert.ok(reads > 3);
});
