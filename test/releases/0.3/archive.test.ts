// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Site } from '../site.ts';
import { checkArchived, checkFiles, checkForks } from './checks.ts';
import type { Cluster, Listed } from './make-cluster.ts';
import type { Successor } from './make.ts';
import { syncLibsql, syncTurso } from './replicas.ts';
import * as setup from './setup.ts';

const { KEYS, VOTERS, archiveOf, commit, contentsOf, startAlone } = setup;

test('`quorlite restore` gives each moment of an encrypted archive of release 0.3', async () => {
  const [site, expected] = await restoreCluster();
  await using _ = site;
  await checkFiles(site, [...expected.expired, ...expected.moments]);
  await checkArchived(site, { ...expected.inArchive, ...expected.dropped });
  site.env['QUORLITE_ARCHIVE_KEY'] = KEYS.old;
  await assert.rejects(setup.archivedContent(site, 'main'), /key/);
});

test('--restore-from fills a cluster from an encrypted archive of release 0.3', async () => {
  const [site, expected] = await restoreCluster();
  await using _ = site;
  const from = ['--restore-from', archiveOf(site)];
  startAlone(site, 1, 'newest', ...from);
  startAlone(site, 2, 'earlier', ...from, '--restore-at', expected.earlier.time);
  await site.ready(1, 2);
  assert.deepEqual(await contentsOf(site, 1), expected.inArchive);
  assert.deepEqual(await contentsOf(site, 2), expected.earlier.contents);
  assert.partialDeepStrictEqual(await site.json(1, 'GET /users'), expected.users);
  assert.deepEqual(await setup.query(site, 'search', setup.SEARCHES), expected.found);
  const { databases } = await site.json<Listed>(1, 'GET /databases');
  assert.partialDeepStrictEqual(databases.find(({ name }) => name === 'shop')?.settings, {
    changes: true,
    historyMs: 3 * 86_400_000,
    sinks: { hook: { retryMaxMs: 500 } },
  });
  await assert.rejects(setup.write(site, 'main', 'INSERT INTO item (parent) VALUES (-1)'), /KEY/);
});

test('a cluster of release 0.3 continues its archive without a gap', async () => {
  const [site, expected] = await restoreCluster();
  await using _ = site;
  site.env['QUORLITE_ARCHIVE'] = archiveOf(site);
  for (const n of VOTERS) setup.startNode(site, n);
  await site.ready(...VOTERS);
  await site.json(1, 'POST /databases/shop/rename?to=store');
  const main = await commit(site, 'main', 'main after the upgrade');
  const store = await commit(site, 'store', 'store after the upgrade');
  const { shop: _shop, ...others } = expected.contents;
  await checkArchived(site, { ...others, main: main.content, store: store.content });
  for (const n of VOTERS) assert.equal(await site.json(n, 'GET /status?key=archive.gaps'), 0);
  await site.kill();
  delete site.env['QUORLITE_ARCHIVE'];
  // The first test has asked for the indexes too.
  const times = [...expected.expired, ...expected.moments].filter(([, at]) => at.endsWith('Z'));
  const all = [...times, ...expected.unarchived];
  await checkFiles(
    site,
    all.map(([name, at, content]) => [name === 'shop' ? 'store' : name, at, content]),
  );
  startAlone(
    site,
    1,
    'earlier',
    '--restore-from',
    archiveOf(site),
    '--restore-at',
    expected.earlier.time,
  );
  await site.ready(1);
  assert.deepEqual(await contentsOf(site), expected.earlier.contents);
});

test('an archive that a restored cluster of release 0.3 took over has both clusters', async () => {
  const [site, expected] = await setup.restore<Successor>('successor');
  await using _ = site;
  const archive = archiveOf(site);
  startAlone(site, 1, 'second', '--archive', archive, '--restore-from', archive);
  await site.ready(1);
  assert.deepEqual(await contentsOf(site), expected.contents);
  const synced = { content: expected.contents['main'], isPartial: true };
  assert.deepEqual(await syncTurso(site, 1), synced);
  assert.deepEqual(await syncLibsql(site, 1), synced);
  await checkForks(site, expected.inHistory);
  const { content } = await commit(site, 'shop', 'after the upgrade');
  await checkArchived(site, { ...expected.contents, shop: content });
  await checkFiles(site, expected.inArchive);
  startAlone(site, 2, 'earlier', '--restore-from', archive, '--restore-at', expected.earlier.time);
  await site.ready(2);
  assert.deepEqual(await contentsOf(site, 2), expected.earlier.contents);
});

test('a restore of a cluster that release 0.3 left half done is finished', async () => {
  const [site, expected] = await setup.restore<Successor>('successor');
  await using _ = site;
  startAlone(site, 1, 'half', '--restore-from', archiveOf(site));
  await site.ready(1);
  assert.deepEqual(await contentsOf(site), expected.contents);
});

async function restoreCluster(): Promise<[Site, Cluster]> {
  const [site, expected] = await setup.restore<Cluster>('cluster');
  site.env['QUORLITE_ARCHIVE_KEY'] = KEYS.new;
  Object.assign(site.headers, setup.login('root'));
  return [site, expected];
}
