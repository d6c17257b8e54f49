// Tier: long

// This test is not in the folder 0.7, because that release fails it: its recovered node exits.

import assert from 'node:assert/strict';

import { logs, processTests } from '../volume/volume-test.ts';
import { archivedContent, commit } from './0.4/setup.ts';
import type { KeptRecovery } from './0.7/make.ts';
import { restore, shopContentOf, startWithArchive } from './0.7/setup.ts';

const test = processTests(import.meta.filename, 'sqlite3 -version; getfattr --version');

test('a node that 0.7 has recovered serves beside the majority that it replaced', async () => {
  await using stack = new AsyncDisposableStack();
  const [site, { after }] = await restore<KeptRecovery>(stack, 'recovered');
  startWithArchive(site, 2);
  startWithArchive(site, 3);
  await site.ready(2, 3);
  const recovered = startWithArchive(site, 1);
  await logs(recovered, /another cluster/i);
  assert.doesNotMatch(recovered.stderr, /empty/);
  await site.ready(1);
  assert.deepEqual(await shopContentOf(site, 1), after);
  const { content } = await commit(site, 'main', 'upgraded');
  await site.eventually(async () => assert.equal(await archivedContent(site, 'main'), content));
});
