import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LocalGroups } from './local-groups.ts';

const GROUP = 4;

/** A node that was killed during a checkpoint. The log of its sleeping group has 9 to 12. */
function nodeAfterInterruptedCheckpoint() {
  const entries = [9, 10, 11, 12].map((index) => ({ index, term: 1 }));
  const log = { mark: { index: 8, term: 1 }, commit: 11, entries };
  const groups = { all: new Map([[GROUP, { open: null, log }]]), wake: () => {} };
  const directory = { databaseLocation: () => '/group' };
  const storage = { groups: [], directory };
  const opened = { storage, host: { groups }, disk: { exists: () => true } };
  return { opened, host: { groups }, machines: new Map() };
}

test('a sleeping group whose checkpoint was interrupted needs its whole log', async () => {
  const groups = new LocalGroups(nodeAfterInterruptedCheckpoint());
  await groups.learn(GROUP);
  assert.equal(groups.hasLog(GROUP), true);
  const needed = groups.entriesOf(GROUP, groups.firstNeededOf(GROUP));
  assert.deepEqual(
    Array.from(needed, ({ index }) => index),
    [9, 10, 11, 12],
  );
});

test('entries that a checkpoint removes before they are read are an error', () => {
  const node = nodeAfterInterruptedCheckpoint();
  const entries = new LocalGroups(node).entriesOf(GROUP, 8);
  const { log } = node.host.groups.all.get(GROUP);
  Object.assign(log, { mark: { index: 10, term: 1 }, entries: log.entries.slice(2) });
  assert.throws(() => [...entries], /the log has moved on/);
});
