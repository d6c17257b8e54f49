// Tier: long

import assert from 'node:assert/strict';
import { globSync, writeFileSync } from 'node:fs';

import type { Ended } from '../../cluster/program.ts';
import { processTests, sh } from '../../volume/volume-test.ts';
import { archivedContent, archiveOf, commit, contentOf, query, startAlone } from '../0.4/setup.ts';
import { commandLineOf, describeExport, mount, setVariables, WITNESS } from '../0.6/nodes.ts';
import { address } from '../site.ts';
import type { KeptHandoff, KeptRecovery, KeptSettings } from './make.ts';
import * as setup from './setup.ts';

const { listSettings, restore, shopContentOf, startWithArchive, startWithWitness } = setup;

const test = processTests(import.meta.filename, 'sqlite3 -version; getfattr --version');

test('the settings of volumes and databases of release 0.7 keep their effect', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { settings }] = await restore<KeptSettings>(stack, 'settings');
  startAlone(site, 1, 'n1');
  await site.ready(1);
  assert.deepEqual(await listSettings(site), settings);

  const readAsVersion = (version: string): Promise<Ended> => {
    writeFileSync(site.path('VERSION'), version);
    const line = [
      'volume mount --volume shop=shop --volume wiki=wiki --data n1 --app-version-file VERSION',
      '-- cat shop/note shop/cache/entry shop/logs/line wiki/page',
    ];
    return site.run(line.join(' ').split(' '));
  };
  await assert.rejects(readAsVersion('2.0.0'), /2\.1\.0/);
  const { stdout } = await readAsVersion('2.1.0');
  assert.equal(stdout, 'note\ncache/entry\nlogs/line\n../wiki/page\n');

  await assert.rejects(query(site, 'strict', ['SELECT "word"']), /no such column/);
  const search = `SELECT value FROM item INDEXED BY by_hash WHERE crypto_md5(value) = md5('abc')`;
  assert.deepEqual(await query(site, 'strict', [search]), [[['abc']]]);
});

test('a standby gets the writes that a witness of release 0.7 has kept for it', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { content, copy }] = await restore<KeptHandoff>(stack, 'witness');
  for (const pattern of ['handoff/*.log', 'snapshots/*', '**/blobs/*'])
    assert.notDeepEqual(globSync(site.path(`n3/${pattern}`)), [], pattern);
  startWithWitness(site, 1);
  startWithWitness(site, WITNESS);
  await site.ready(1);
  assert.deepEqual(await site.eventually(() => shopContentOf(site, 1)), content);
  assert.equal(await contentOf(site, 'copy'), copy);
  await commit(site, 'main', 'upgraded');
  await sh(await mount(site, 'shop', 1), setup.writesOf('upgraded'));
});

test('a node that release 0.7 has recovered keeps its data and archive, and grows', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { after }] = await restore<KeptRecovery>(stack, 'recovered');
  startWithArchive(site, 1);
  await site.ready(1);
  assert.deepEqual(await shopContentOf(site, 1), after);

  const { content } = await commit(site, 'main', 'upgraded');
  await site.eventually(async () => assert.equal(await archivedContent(site, 'main'), content));
  site.start(commandLineOf(4, `--join ${address(6)}`));
  await site.ready(4);
  assert.deepEqual(await shopContentOf(site, 4), { ...after, main: content });
});

test('the archive of release 0.7 gives a time before its recovery', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { before, after }] = await restore<KeptRecovery>(stack, 'recovered');
  setVariables(site);
  const lost = `file://${site.path('unstarted/archive')}`;
  const { stdout } = await site.call(['archive', 'list', lost, '--json']);
  const { writtenAt } = JSON.parse(stdout) as { writtenAt: string };
  const from = ['--from', archiveOf(site)];
  assert.equal(await archivedContent(site, 'main', writtenAt), before.main);
  assert.deepEqual(await describeExport(site, 'shop', ...from, '--at', writtenAt), before.shop);
  assert.equal(await archivedContent(site, 'main'), after.main);
  assert.deepEqual(await describeExport(site, 'shop', ...from), after.shop);
});

test('a recovery that release 0.7 has begun takes the missed writes from the archive', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { before }] = await restore<KeptRecovery>(stack, 'recovered');
  await sh(site.directory, 'rm -r n1 archive; mv unstarted/* .');
  startWithArchive(site, 1);
  await site.ready(1);
  assert.deepEqual(await shopContentOf(site, 1), before);
});

for (const source of ['alone', 'with its archive'])
  test(`a follower of release 0.7 recovers its volume ${source}`, async () => {
    await using stack = new AsyncDisposableStack();
    const [site, { before }] = await restore<KeptRecovery>(stack, 'recovered');
    await sh(site.directory, 'rm -r n1 n2 archive');
    if (source !== 'alone') await sh(site.directory, 'mv unstarted/archive .');
    setVariables(site);
    const archive = source === 'alone' ? [] : ['--archive', archiveOf(site)];
    const { stdout } = await site.run(['recover', '--data', 'n3', '--yes', ...archive]);
    assert.match(stdout, /^volume shop +continues +20\S+Z\ndatabase main +continues +20\S+Z$/m);
    if (source !== 'alone') assert.match(stdout, /The archive has nothing that this node lacks/);

    site.start([...commandLineOf(3, `--join ${address(6)},${address(7)}`), ...archive]);
    await site.ready(3);
    assert.deepEqual(await shopContentOf(site, 3), before);
    await sh(await mount(site, 'shop', 3), setup.writesOf('recovered'));
  });
