import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { openApp, shows } from './machines.ts';
import { startMarmot } from './marmot.suite.ts';
import { series, TABLE } from './sql.ts';

test("the two nodes of Marmot's README replicate in both directions", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-marmot-'));
  process.env['TMPDIR'] = folder.path;
  const ports = await findFreePorts(6);
  using a = openApp(join(folder.path, 'cache-1.db'));
  using b = openApp(join(folder.path, 'cache-2.db'));
  for (const app of [a, b]) app.exec(TABLE);
  await using _first = startMarmot(0, ports, folder.path);
  await using _second = startMarmot(1, ports, folder.path);
  a.exec(`INSERT INTO t ${series(10, '1')}`);
  await shows(b, 'SELECT count(*) FROM t', '10');
  b.exec('UPDATE t SET v = 2; DELETE FROM t WHERE id > 5');
  await shows(a, 'SELECT count(*), sum(v) FROM t', '5,10');
});
