// Tier: long

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import type * as client from '../../src/sdk/remote/index.ts';
import type { Program } from '../cluster/program.ts';
import { logs, processTests } from '../volume/volume-test.ts';
import { archiveOf, assertEqualNodes, VOTERS } from './0.4/setup.ts';
import * as machines from './0.5/machines.ts';
import { releaseOf } from './releases.ts';
import { address, Site } from './site.ts';

const { activeMachine, describeExport, describeFolder, moveTo, startMachine } = machines;

const test = processTests(import.meta.filename, 'sqlite3 -version');

const REFUSAL = /runs quorlite 0\.6\.0.* Stop all nodes, and start them all with the newer release/;

/** Large enough to be stored as a blob. */
const UPLOAD_BYTES = 200_000;

test('a node cannot leave 0.6 alone, and an upgrade of all nodes loses nothing', async () => {
  // The library and the commands that ask a node stay those of 0.6.
  await using site = await Site.create(await checkout(releaseOf('0.6').commit));
  await using _ = { [Symbol.asyncDispose]: () => machines.killMachines(site) };
  machines.install(site);
  const [first, second, third] = VOTERS.map((n) => startMachine(site, n));
  await site.ready(...VOTERS);
  const { connect } = await site.import<typeof client>('quorlite/client');
  const nodes = VOTERS.map((n) => site.url(n));
  await using db = connect({ nodes, discover: false, timeoutMs: 60_000, level: 'linearizable' });
  await db.databases.create('orders', { changes: true });
  await db.database('orders').execute('CREATE TABLE item (name TEXT)');
  const ledger = new Ledger(site, db.database('orders'));
  await ledger.write('before');

  await stop(third);
  const alone = startMachine(site, 3, ROOT);
  for (const node of [alone, first, second]) await logs(node, REFUSAL);
  await ledger.write('refused');
  await site.ready(1, 2);
  assert.equal((await site.fetch(3, 'GET /readyz')).status, 503);

  await stop(first, second, alone);
  for (const n of VOTERS) startMachine(site, n, ROOT);
  await site.ready(...VOTERS);
  // This machine has missed the last writes under 0.6.
  await moveTo(site, 3);
  await ledger.write('upgraded');
  await ledger.checkChanges();
  for (const name of ['orders', 'quorlite-volume-data', 'wal', 'delete'])
    await assertEqualNodes(site, name, VOTERS);
  const entries = await describeFolder(site.path(`machine${await activeMachine(site)}/data`));
  assert.deepEqual(await describeExport(site, '--url', `http://${address(1)}`), entries);
  // An earlier release refuses the archive of an upgraded cluster.
  await using upgraded = await Site.create(ROOT);
  await site.eventually(async () =>
    assert.deepEqual(await describeExport(upgraded, '--from', archiveOf(site)), entries),
  );
});

/** Stops nodes together. The active one exits with the code of its application. */
async function stop(...nodes: readonly Program[]): Promise<void> {
  for (const node of nodes) node.signal('SIGTERM');
  for (const node of nodes) await node.ended();
}

/** Writes rows with the library, and uploads through the proxy of n1. */
class Ledger {
  readonly #site: Site;
  readonly #db: client.Quorlite;
  readonly #rows: { name: string }[] = [];
  readonly #uploads: [name: string, hash: string][] = [];

  constructor(site: Site, db: client.Quorlite) {
    this.#site = site;
    this.#db = db;
  }

  /** Adds a row and an upload, and asserts that all earlier ones are still there. */
  async write(name: string): Promise<void> {
    await this.#db.execute`INSERT INTO item VALUES (${name})`;
    this.#rows.push({ name });
    assert.deepEqual(await this.#db.query`SELECT name FROM item ORDER BY rowid`, this.#rows);

    const body = Buffer.alloc(UPLOAD_BYTES, name);
    await this.#site.eventually(async () => {
      const response = await this.#site.fetch(11, `POST /${name}`, { body });
      assert.equal(response.status, 200, await response.text());
    });
    this.#uploads.push([name, hash('sha256', body)]);
    const stored = await this.#site.eventually(() => this.#site.json(11, 'GET /'));
    assert.deepEqual(stored, [this.#uploads, this.#uploads]);
  }

  /** Asserts that the change stream has all rows in order. */
  async checkChanges(): Promise<void> {
    const inserted: unknown[] = [];
    const signal = AbortSignal.timeout(60_000);
    for await (const { changes } of this.#db.changes({ since: '0', signal })) {
      for (const change of changes) if (change.op === 'insert') inserted.push(change.after);
      if (inserted.length >= this.#rows.length) break;
    }
    assert.deepEqual(inserted, this.#rows);
  }
}
