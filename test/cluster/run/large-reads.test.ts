// Tier: long

import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { Machines } from './machines.ts';

test("a driver reads a large database without its node, and sees others' commits", async () => {
  await using machines = await Machines.make(1);
  const file = new DatabaseSync(machines.path(0, 'app.db'));
  file.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY, n, pad);
    WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
    INSERT INTO t SELECT i, 0, zeroblob(iif(i % 10, 3000, 10000)) FROM n`);
  file.close();
  machines.start(0, ['--compact-bytes', '64KiB']);
  await machines.active();
  const { calls, sums } = await machines.call(0, ({ db, Database, fs }) => {
    const other = new Database('app.db');
    // A backward scan defeats reading ahead, so each page from the node would be one call.
    const rows = db.prepare('SELECT n, pad FROM t ORDER BY id DESC');
    const sum = () => rows.all().reduce((total, { n }) => total + n, 0);
    const found = { calls: 0, sums: [] };
    const { writeSync } = fs;
    fs.writeSync = (...given) => ++found.calls && writeSync(...given);
    sum();
    fs.writeSync = writeSync;
    for (let round = 0; round < 10; round++) {
      db.exec('BEGIN; SELECT n FROM t WHERE id = 1');
      other.exec(`UPDATE t SET n = n + 1, pad = randomblob(3000) WHERE id % 200 = ${round}`);
      const before = sum();
      db.exec('COMMIT');
      found.sums.push([before, sum()]);
    }
    return found;
  });
  assert(calls > 0 && calls < 100, `${calls} calls`);
  assert.deepEqual(
    sums,
    Array.from({ length: 10 }, (_, round) => [10 * round, 10 * round + 10]),
  );
});
