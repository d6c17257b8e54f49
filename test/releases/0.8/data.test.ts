// Tier: long

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';

import { processTests, sh } from '../../volume/volume-test.ts';
import { archivedContent, archiveOf, assertEqualNodes, commit, VOTERS } from '../0.4/setup.ts';
import { commandLineOf, describeExport, describeVolume, mount } from '../0.6/nodes.ts';
import { shopContentOf, writesOf } from '../0.7/setup.ts';
import type { KeptArchive, KeptChart, KeptCluster, KeptPin } from './make.ts';
import * as setup from './setup.ts';

const { durabilitiesOf, lossesOf, restore, startVoter } = setup;

const test = processTests(import.meta.filename, 'sqlite3 -version; getfattr --version');

test('a cluster of release 0.8 keeps its staged commit, its losses and `fsync`', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, kept] = await restore<KeptCluster>(stack, 'cluster');
  const archived = (): Promise<string[]> => describeExport(site, 'shop', '--from', archiveOf(site));
  assert.deepEqual(await archived(), kept.shop);
  for (const n of VOTERS) startVoter(site, n);
  await site.ready(...VOTERS);

  // The staged pages without a commit must not show, and the next write must succeed.
  const folder = await mount(site, 'shop', 1);
  assert.deepEqual(await describeVolume(folder), kept.shop);
  assert.deepEqual(await describeExport(site, 'shop', '--at', kept.first.at), kept.first.shop);
  await sh(folder, writesOf('upgraded'));
  const written = await describeVolume(folder);
  await assertEqualNodes(site, 'shop.app', VOTERS);
  await site.eventually(async () => assert.deepEqual(await archived(), written));

  assert.deepEqual(await durabilitiesOf(site), { fast: 'fsync', shop: 'strict' });
  const fast = await mount(site, 'fast', 3);
  assert.deepEqual(await describeVolume(fast), kept.fast);
  await sh(fast, writesOf('upgraded'));

  for (const n of VOTERS) {
    const losses = await lossesOf(site, n);
    assert.equal(losses.length, kept.losses.length);
    assert.partialDeepStrictEqual(losses, kept.losses);
  }
  const repeated = await setup.loseWrite(site, 'dismissed');
  assert.ok(repeated.id > kept.dismissed.id);
  await site.json(2, `DELETE /problems/${kept.losses[0].id}`);
  await site.eventually(async () => {
    const ids = (await lossesOf(site, 3)).map(({ id }) => id);
    assert.deepEqual(new Set(ids), new Set([kept.losses[1].id, repeated.id]));
  });
});

test('a node of release 0.8 that was catching up is recovered from its pin', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { pinned }] = await restore<KeptPin>(stack, 'pinned');
  delete site.env['QUORLITE_ARCHIVE_KEY'];
  const { stdout } = await site.run(['recover', '--data', 'n1', '--yes']);
  assert.match(stdout, /^volume shop +goes back /m);
  site.start(commandLineOf(1, '--history-size 0'));
  await site.ready(1);
  const folder = await mount(site, 'shop', 1);
  assert.deepEqual(await describeVolume(folder), pinned.shop);
  await sh(folder, writesOf('recovered'));
});

test('a node of release 0.8 that was catching up goes on, and releases its pin', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { last }] = await restore<KeptPin>(stack, 'pinned');
  const setAside = (): string[] => globSync(site.path('n1/pinned/*.{json,log,db}'));
  assert.notDeepEqual(setAside(), []);
  for (const n of VOTERS) setup.startWithoutHistory(site, n);
  await site.ready(...VOTERS);
  assert.deepEqual(await shopContentOf(site, 1), { main: last.main, shop: last.shop });
  await site.eventually(() => assert.deepEqual(setAside(), []));
});

test('an archive that a recovered cluster of release 0.8 has continued stays whole', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { moments }] = await restore<KeptArchive>(stack, 'continued');
  const { main, shop } = moments[2];
  await sh(site.directory, 'cp -a archive kept');
  const copy = `file://${site.path('kept')}`;
  site.start(commandLineOf(2, `--restore-from ${copy} --archive ${copy}`));
  startVoter(site, 1);
  await site.ready(1, 2);
  for (const n of [1, 2]) assert.deepEqual(await shopContentOf(site, n), { main, shop });

  const { content } = await commit(site, 'main', 'upgraded');
  await site.eventually(async () => assert.equal(await archivedContent(site, 'main'), content));
  assert.equal(await site.json(1, 'GET /status?key=archive.gaps'), 0);
  await site.call(['archive', 'verify', archiveOf(site)]);
  for (const moment of moments) {
    const flags = ['--from', archiveOf(site), '--at', moment.at];
    assert.equal(await archivedContent(site, 'main', moment.at), moment.main);
    assert.deepEqual(await describeExport(site, 'shop', ...flags), moment.shop);
  }
  assert.deepEqual(globSync(site.path('archive/branch*')), []);

  // The restored cluster has all of the copy, whose earlier times stay.
  await site.eventually(async () => {
    assert.equal(await site.json(2, 'GET /status?key=archive.isHealthy'), true);
  });
  assert.deepEqual(await describeExport(site, 'shop', '--from', copy), shop);
  for (const { at, shop: then } of moments)
    assert.deepEqual(await describeExport(site, 'shop', '--from', copy, '--at', at), then);
  for (const n of [1, 2])
    assert.doesNotMatch(
      JSON.stringify(await site.json(n, 'GET /problems')),
      /"(?:archive|restore)-/,
    );
});

test('the chart and the Secret of release 0.8 start a pod, which serves its claim', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, kept] = await restore<KeptChart>(stack, 'chart');
  // The pod makes its certificate, which TLS judges by the real time. The Secret has the key.
  site.setClock(Date.now());
  delete site.env['QUORLITE_ARCHIVE_KEY'];
  const kubernetes = await setup.installChart(stack, site, kept.charts.installed);
  for (const one of kept.persistentVolumes) kubernetes.objects.create('PersistentVolume', one);
  for (const claim of kept.claims) kubernetes.objects.create('PersistentVolumeClaim', claim);
  const folder = await kubernetes.mount('data');
  assert.deepEqual(await describeVolume(folder), kept.entries);
  await sh(folder, writesOf('upgraded'));

  kubernetes.createClaim('new', { storageClassName: 'fast' });
  await kubernetes.mount('new');
  assert.deepEqual(Object.values(await durabilitiesOf(site)), ['fsync', 'fsync']);
});
