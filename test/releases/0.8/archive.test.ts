// Tier: long

/** Tests today's build on an archive that release 0.8 has just written, and the reverse. */

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { ArchiveDirectory } from '../../fault/archive-directory.ts';
import { BranchSite, timeBetweenWrites } from '../../fault/branch-site.ts';

const stack = new AsyncDisposableStack();
after(() => stack.disposeAsync());
const storage = stack.use(new ArchiveDirectory('large'));
const old = stack.use(await BranchSite.create(storage, '0.8'));
const today = stack.use(await BranchSite.create(storage, null));
const { first, second, third } = await old.makeStages();

test('an upgraded cluster continues its archive, which release 0.8 then refuses', async () => {
  // The node has writes of release 0.8 that the archive still lacks.
  await today.reset(second);
  await today.setDiskBack(third);
  await today.serve();
  await checkContinued();
  assert.deepEqual(await branchSigns(), []);
  assert.equal(await today.restored('main', `--at=${third.time}`), '1,2');
});

test('an upgraded cluster continues an archive that lacks a restore and an erasure', async () => {
  await today.reset(third);
  await old.setDiskBack(third);
  {
    using _outage = storage.interrupt();
    await old.serve();
    for (const name of ['main', 'shop', 'orders']) await old.insert(name, 3);
    await old.ask('database', 'restore', 'orders', `--at=${third.time}`);
    for (const verb of ['drop', 'erase']) await old.ask('database', verb, 'shop', '--yes');
    await old.killNode();
  }
  await today.setDiskBack({ ...third, image: old.path('data') });
  await today.serve();
  await today.insert('main', 4);
  await today.untilRestored('main', '1,2,3,4');
  assert.deepEqual(await today.problems(), []);
  assert.deepEqual(await branchSigns(), []);
});

test('a restored cluster gets a branch and no loss, and release 0.8 refuses that', async () => {
  await today.reset(third);
  await today.serveRestored();
  await checkContinued();
  assert.equal((await branchSigns()).length, 1);
  const { stdout } = await today.call(['archive', 'list', storage.url]);
  assert.match(stdout, /^Branch root: closed at \S+, and deleted one retention after \S+\nmain /);
});

test('a restored cluster leaves the archive to an idle owner of release 0.8', async () => {
  await today.reset(third);
  await old.setDiskBack(third);
  await old.serve();
  await old.insert('main', 3);
  await old.untilRestored('main', '1,2,3');
  await today.serveRestored();
  await today.insert('main', 11);
  await today.eventually(async () =>
    assert.partialDeepStrictEqual(await today.problems(), [{ kind: 'archive-in-use' }]),
  );
  await old.insert('main', 4);
  for (const site of [old, today]) await site.untilRestored('main', '1,2,3,4');
  assert.deepEqual(await branchSigns(), []);
});

/** Writes with today's node, and restores the times of both releases. */
async function checkContinued(): Promise<void> {
  await today.insert('main', 3);
  const time = await timeBetweenWrites();
  await today.insert('main', 4);
  await today.untilRestored('main', '1,2,3,4');
  await today.untilRestored('orders', '1,2');
  assert.deepEqual(await today.problems(), []);
  await today.killNode();
  assert.equal(await today.restored('main', `--at=${time}`), '1,2,3');
  assert.equal(await today.restored('shop', `--at=${first.time}`), '1');
  assert.equal(await today.restored('shop', `--at=${second.time}`), '1,2,3');
  await today.call(['archive', 'verify', storage.url]);
  for (const flags of [[], ['--allow-earlier']])
    assert.match(await old.restored('main', ...flags), /Cannot read the archive .*newer/);
}

async function branchSigns(): Promise<string[]> {
  return (await storage.names()).filter((name) => name.startsWith('branches/'));
}
