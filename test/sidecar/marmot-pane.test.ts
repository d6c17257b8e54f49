// Tier: long

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { until } from '../cluster/nodes.ts';
import { type Program, runProgram } from '../cluster/program.ts';
import { rowsOf } from './content.ts';
import { openApp, TIMEOUT_MS, shows } from './machines.ts';
import { startMarmot } from './marmot.suite.ts';
import { series, TABLE } from './sql.ts';

const KEY = 'Basic c2VjcmV0';

class Pane {
  readonly url: string;

  constructor(port: number | undefined) {
    this.url = `http://localhost:${port}`;
  }

  async ask(path: string, body?: FormData): Promise<unknown> {
    const post = body === undefined ? {} : { method: 'POST', body };
    return (await fetch(this.url + path, { headers: { Authorization: KEY }, ...post })).json();
  }

  /** Waits until each node leads the number of shards given for it in `counts`. */
  async hasLeaders(...counts: readonly number[]): Promise<void> {
    const look = async (): Promise<true | null> => {
      const leaders = Object.values((await this.ask('/info')) as object);
      return (
        counts.every((count, at) => leaders.filter((id) => id === at + 1).length === count) || null
      );
    };
    await until(`leaders ${counts.join()}`, look, TIMEOUT_MS);
  }

  restore(dump: Uint8Array): Promise<unknown> {
    const form = new FormData();
    form.set('dump', new Blob([Buffer.from(dump)]));
    return this.ask('/restore', form);
  }
}

test("Marmot's README commands, control pane, node joining and -cleanup all work", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-marmot-'));
  Object.assign(process.env, { TMPDIR: folder.path, AUTH_KEY: KEY });
  const ports = await findFreePorts(6);
  const start = (at: number): Program => startMarmot(at, ports, folder.path);
  const file = (name: string): string => join(folder.path, `${name}.db`);
  using a = openApp(file('cache-1'));
  using b = openApp(file('cache-2'));
  for (const app of [a, b]) app.exec(`${TABLE} INSERT INTO t VALUES (0, 0)`);
  a.exec(`VACUUM INTO '${file('dump')}'`);
  const schema = rowsOf(a, 'SELECT * FROM sqlite_schema');
  await using first = start(0);
  await using _second = start(1);
  a.exec(`INSERT INTO t ${series(100, '1')}`);
  await shows(b, 'SELECT count(*) FROM t', '101');
  b.exec('UPDATE t SET v = 2; DELETE FROM t WHERE id >= 50');
  await shows(a, 'SELECT count(*), sum(v) FROM t', '50,100');

  const pane = new Pane(ports[3]);
  const refused = await fetch(`${pane.url}/info`, { headers: { Authorization: 'Basic eA==' } });
  assert.deepEqual([refused.status, refused.headers.get('WWW-Authenticate')], [401, 'Basic']);
  const headers = { Authorization: KEY, 'User-Agent': 'Mozilla/5.0 (X11; Linux x86_64)' };
  assert.equal((await fetch(`${pane.url}/start/cluster/99/mode/init`, { headers })).status, 403);
  await pane.hasLeaders(8, 8);
  assert.equal(await pane.ask('/move/cluster/1/node/2'), true);
  await pane.hasLeaders(7, 9);
  await pane.ask('/shuffle');
  await pane.hasLeaders(8, 8);
  assert.equal(typeof (await pane.ask('/restore')), 'number');
  assert.match(String(await pane.ask('/add/cluster/2/node/3')), /Start it with -bootstrap 1@/);

  using c = openApp(file('cache-3'));
  await using _third = start(2);
  await shows(c, 'SELECT count(*), sum(v) FROM t', '50,100');
  await pane.hasLeaders(6, 5, 5);
  assert.equal(await pane.ask(`/add/cluster/2/node/3?address=127.0.0.1:${ports[2]}`), true);
  assert.equal(await pane.ask('/start/cluster/17/mode/init?members='), true);
  await pane.hasLeaders(6, 6, 5);
  assert.match(
    String(await pane.restore(Buffer.from('noise'))),
    /Cannot restore: .*not a database/,
  );
  assert.equal(await pane.restore(readFileSync(file('dump'))), true);
  await shows(c, 'SELECT * FROM t', '0,0');

  const cleanUp = () => runProgram(['marmot', '-cleanup', '-db-path', file('cache-1')]);
  assert.match((await cleanUp()).stderr, /another sidecar replicates this file/);
  first.signal('SIGTERM');
  assert.equal((await first.ended()).code, 0);
  assert.equal((await cleanUp()).code, 0);
  assert.deepEqual(rowsOf(a, 'SELECT * FROM sqlite_schema'), schema);
  b.exec('UPDATE t SET v = 9');
  await shows(c, 'SELECT * FROM t', '0,9');
});
