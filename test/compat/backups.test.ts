// Tier: long

/**
 * Tests automatic backup and restore with real nodes and an S3-compatible service, including a
 * crash of that service.
 */

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';

import { currentLeader, heal } from '../../src/cli/demo/killer.ts';
import { type LocalCluster, makeLocalCluster } from '../../src/cli/local-cluster.ts';
import type { Quorlite } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { STABLE_LEADER } from '../fault/cluster.ts';
import { ObjectStorage, skip } from './object-storage.ts';

/** A generous timeout, because large writes and uploads are slow on a busy machine. */
const LONG_MS = 60_000;

/** The size of the first part of a multipart upload. */
const PART_BYTES = 8 * 1024 * 1024;

const NEVER = new AbortController().signal;
const NAME = 'shop/db.sqlite';

interface Status {
  readonly last_upload_time: string | null;
  readonly last_upload_index: number;
  readonly last_error: string;
  readonly next_upload_time: string;
}

let folder: string;
let storage: ObjectStorage;
let cluster: LocalCluster;
let db: Quorlite;

async function makeCluster(option: string, fields: object): Promise<LocalCluster> {
  const file = path.join(folder, `${option}.json`);
  const sub = {
    access_key_id: 'a',
    secret_access_key: 'b',
    endpoint: storage.url,
    bucket: 'backups',
    path: NAME,
    force_path_style: true,
  };
  await writeFile(file, JSON.stringify({ version: 1, type: 's3', sub, ...fields }));
  const args = [...STABLE_LEADER, '--log-level', 'error', `--${option}`, file];
  const events = { onLine: () => undefined, onExit: () => undefined };
  return makeLocalCluster({ nodes: 3, directory: null, args, events });
}

before(async () => {
  if (skip !== false) return;
  folder = await mkdtemp(path.join(tmpdir(), 'quorlite-backups-'));
  storage = await ObjectStorage.start();
  cluster = await makeCluster('auto-backup', { interval: '200ms', no_compress: true });
  await heal(cluster.nodes, NEVER);
  db = connect({ nodes: cluster.urls });
  await db.execute`CREATE TABLE city (name TEXT, map BLOB)`;
});

after(async () => {
  if (skip !== false) return;
  await db.close();
  await cluster[Symbol.asyncDispose]();
  await storage[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

/** Returns the number of cities in the stored backup, or null if there is no backup. */
async function storedCities(): Promise<unknown> {
  const bytes = await storage.read(NAME);
  if (bytes === null) return null;
  const file = path.join(folder, 'stored.db');
  await writeFile(file, bytes);
  const database = new DatabaseSync(file);
  const row = database.prepare('SELECT count(*) AS n FROM city').get();
  database.close();
  return row?.['n'];
}

async function stores(cities: number): Promise<void> {
  const look = async (): Promise<true | null> => ((await storedCities()) === cities ? true : null);
  await poll(`a backup with ${cities} cities`, look, LONG_MS);
}

/** Returns the leader's automatic backup status. */
async function status(): Promise<Status | null> {
  const leader = await currentLeader(cluster.nodes, NEVER);
  const response = await fetch(`${leader.url}/status?key=auto_backups.databases.main`);
  const found = (await response.json()) as Partial<Status>;
  return found.next_upload_time === undefined ? null : (found as Status);
}

test('an unchanged database is not uploaded again', { skip }, async () => {
  await db.execute`INSERT INTO city VALUES ('Oslo', NULL)`;
  const first = await poll('a backup', async () => {
    const now = await status();
    return now !== null && now.last_upload_index >= db.index ? now : null;
  });
  assert.equal(await storedCities(), 1);
  for (let looks = 0, next = first.next_upload_time; looks < 3; looks++) {
    next = await poll('the next backup check', async () => {
      const now = await status();
      assert.equal(now?.last_upload_time, first.last_upload_time);
      return now.next_upload_time > next ? now.next_upload_time : null;
    });
  }
});

test('a valid backup survives a storage crash during an upload', { skip }, async () => {
  const hasPart = async (): Promise<true | null> =>
    (await storage.bytes()) > PART_BYTES ? true : null;
  const begun = until('the first part of the upload', hasPart, LONG_MS);
  const killed = begun.then(() => storage.kill());
  await db.execute`INSERT INTO city SELECT 'Bergen', randomblob(20000000)`;
  await killed;
  await db.execute`INSERT INTO city VALUES ('Tromsø', NULL)`;
  await poll('an error', async () => ((await status())?.last_error === '' ? null : true));
  await storage.start();
  // The stored backup must still be readable. It is usually the one from before the crash, but a
  // newer upload may already have replaced it, so the number of cities varies.
  assert(Number(await storedCities()) >= 1);
  await stores(3);
  await poll('the backup error to clear', async () =>
    (await status())?.last_error === '' ? true : null,
  );
});

test('backups continue on the next leader', { skip }, async () => {
  const leader = await currentLeader(cluster.nodes, NEVER);
  await leader.kill();
  await db.execute`INSERT INTO city VALUES ('Bodø', NULL)`;
  await stores(4);
  await heal([leader], NEVER);
});

test('a new cluster restores the backup on every node', { skip }, async () => {
  await using restored = await makeCluster('auto-restore', { timeout: '1m' });
  await heal(restored.nodes, NEVER);
  for (const url of restored.urls) {
    await using node = connect({ nodes: [url] });
    const rows = await node.query('SELECT count(*) AS n FROM city', [], { level: 'none' });
    assert.deepEqual(rows, [{ n: 4 }]);
  }
});
