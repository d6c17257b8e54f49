// Tier: long

/** The pages that replicas in clients get. `test/compat/replicas.test.ts` runs the real clients. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';

import { ByteReader, ByteWriter } from '../../src/base/pure/bytes.ts';
import { below, Sfc32 } from '../../src/base/pure/prng.ts';
import { LibraryCluster } from '../library/nodes.ts';

const PAGE = 4096;
const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v)';

/** A replica that speaks Turso's protocol. As in a real file, old pages stay beyond its end. */
class Replica {
  revision = '';
  readonly #pages: Uint8Array[] = [];

  /** Syncs, compares the result with a backup, and returns the number of pages received. */
  async sync(address: string, query = ''): Promise<number> {
    const body = new ByteWriter().u8(26).text(this.revision).copy();
    const response = await fetch(`http://${address}/pull-updates${query}`, {
      method: 'POST',
      body,
    });
    assert.equal(response.status, 200);
    const reader = new ByteReader(await response.bytes());
    const header = new ByteReader(reader.blob(), 1);
    this.revision = header.text();
    const [, pageCount] = [header.u8(), header.varint()];
    let count = 0;
    for (; reader.left > 0; count++) {
      const record = reader.blob();
      const number = record.subarray(1, 6).reduceRight((sum, byte) => sum * 128 + (byte & 127), 0);
      this.#pages[number] = record.subarray(-PAGE);
    }
    const backup = await (await fetch(`http://${address}/db/backup${query}`)).bytes();
    assert(Buffer.concat(this.#pages.slice(0, pageCount)).equals(backup), this.revision);
    return count;
  }
}

test('a replica equals a backup across checkpoints, shrinking and restarts', async () => {
  await using cluster = await LibraryCluster.start(1);
  const [address = ''] = cluster.urls;
  const random = new Sfc32(35);
  const replicas = [new Replica(), new Replica(), new Replica()];
  const steps = [
    () => `INSERT INTO t (v) VALUES (zeroblob(${below(random, 60_000)}))`,
    () => `INSERT INTO t (v) VALUES (printf('%.*c', ${below(random, 60_000)}, 'x'))`,
    () => `UPDATE t SET v = ${below(random, 99)} WHERE id % 7 = ${below(random, 7)}`,
    () => `DELETE FROM t WHERE id % 3 = ${below(random, 3)}`,
    () => `BEGIN; INSERT INTO t VALUES (0, zeroblob(300000)); DELETE FROM t WHERE id = 0; COMMIT`,
    () => 'VACUUM',
  ];
  await cluster.node(0).execute(`${TABLE}; CREATE TABLE still AS SELECT zeroblob(2000000)`);
  await cluster.node(0).execute('VACUUM');
  for (const replica of replicas) await replica.sync(address);
  for (let step = 1; step <= 100; step++) {
    await cluster.node(0).execute(steps[below(random, steps.length)]?.() ?? '');
    if (below(random, 5) === 0) await post(address, '/snapshot');
    if (step % 50 === 25) {
      await cluster.node(0).close();
      cluster.nodes[0] = await cluster.open(0);
    }
    const count = await replicas[below(random, 12)]?.sync(address);
    assert((count ?? 0) < 488, `step ${step} sent the pages of the unchanged table`);
  }
});

test('any node sends only changed pages, and all for a foreign revision', async () => {
  await using cluster = await LibraryCluster.start(3);
  const [first = '', second = ''] = cluster.urls;
  const db = cluster.node(0);
  await db.execute(`${TABLE}; INSERT INTO t VALUES (1, 0), (2, zeroblob(400000))`);
  await db.databases.fork('main', 'other');
  const replica = new Replica();
  const all = await replica.sync(first);
  await db.execute('UPDATE t SET v = 1 WHERE id = 1');
  assert.equal(await replica.sync(second), 2);
  assert.equal(await replica.sync(first), 0);
  const [, index, pages, proof] = replica.revision.split('.');
  for (const revision of [
    'nonsense',
    `1.${index}.${pages}.${'0'.repeat(32)}`,
    `1.${Number(index) + 1}.${pages}.${proof}`,
    `1.${index}.${Number(pages) + 1}.${proof}`,
    `1.999999999999999.${pages}.${proof}`,
  ]) {
    replica.revision = revision;
    assert.equal(await replica.sync(second), all, revision);
  }
  assert.equal(await replica.sync(first, '?db=other'), all);
});

test('malformed requests and unknown positions are refused with the reason', async () => {
  await using cluster = await LibraryCluster.start(1);
  const cases = [
    ['/pull-updates', Uint8Array.of(26, 99), 400, /not the protobuf/],
    ['/pull-updates', new Uint8Array(70_000), 413, /larger than 65536 bytes/],
    ['/export/1', null, 409, /not one that GET \/info has returned/],
    ['/sync/1/1/129', null, 409, /does not know its generation 1\..* Delete the files/],
    ['/sync/1/0/x', null, 409, /path is not/],
  ] as const;
  for (const [path, body, status, message] of cases) {
    const method = body === null ? 'GET' : 'POST';
    const response = await fetch(`http://${cluster.urls[0]}${path}`, { method, body });
    assert.equal(response.status, status, path);
    assert.match(await response.text(), message);
  }
});

test('a client that stops reading delays no write, and still gets one state', async () => {
  await using cluster = await LibraryCluster.start(1);
  const [address = ''] = cluster.urls;
  const db = cluster.node(0);
  await db.execute(`${TABLE}; INSERT INTO t VALUES (1, printf('%.*c', 16000000, 'a'))`);
  const before = await (await post(address, '/pull-updates')).bytes();
  const sent = request(`http://${address}/pull-updates`, { method: 'POST' }).end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  await db.execute('DELETE FROM t');
  await db.execute('VACUUM');
  await post(address, '/snapshot');
  assert((await buffer(response)).equals(before));
});

async function post(address: string, path: string): Promise<Response> {
  const response = await fetch(`http://${address}${path}`, { method: 'POST' });
  assert(response.ok, `${path}: ${response.status}`);
  return response;
}
