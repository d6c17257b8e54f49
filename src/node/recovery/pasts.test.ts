import assert from 'node:assert/strict';
import { test } from 'node:test';

import { spanNamed } from '../../cluster/archive/log.suite.ts';
import { hasAllCommits } from './pasts.ts';

const FILE = 3;
const SHARED_RUN = 'a1a2a3a4a5a6a7a8';
const END = { index: 20, digest: 'archived-20', clockMs: 1, settings: 0 };

/** The archive has the file only at the index 20. Its log has left the node's run after 15. */
const ARCHIVED = {
  spans: [spanNamed('span', { point: END, end: END })],
  runs: { earlier: [[SHARED_RUN, 15]], id: 'b1b2b3b4b5b6b7b8' },
};

function compare({ key, unstoredCommit, offered }) {
  const reader = { manifest: { databases: { [key]: ARCHIVED } } };
  const own = { states: [{ group: 2 }, { group: FILE, unstoredCommit }] };
  return hasAllCommits(reader, { cluster: 'c' }, { own, offered });
}

function ownCommit(index) {
  return { index, digest: `own-${index}`, run: [SHARED_RUN, index] };
}

for (const [situation, key, unstoredCommit, expected] of [
  ['is at its stored position, and the archive lacks it', 'c-9', undefined, true],
  ['has the last commit of the archive, without a run', 'c-3', END, true],
  ['is behind', 'c-3', ownCommit(15), true],
  ["is behind a successor's", 'd-7', ownCommit(15), true],
  ['has another commit in a gap of the archive', 'c-3', ownCommit(16), false],
  ['has another commit in place of the last', 'c-3', ownCommit(20), false],
  ['has commits beyond the archive', 'c-3', ownCommit(25), false],
  ['is a load that the archive lacks', 'c-9', ownCommit(25), false],
] as const)
  test(`hasAllCommits() gives ${expected} if the node's file ${situation}`, async () => {
    assert.equal(await compare({ key, unstoredCommit, offered: [] }), expected);
  });

test('hasAllCommits() needs the commit in the offered moment, not only in a log', async () => {
  const offeredAt = (index) =>
    compare({ key: 'c-3', unstoredCommit: ownCommit(15), offered: [{ group: FILE, index }] });
  assert.equal(await offeredAt(14), false);
  assert.equal(await offeredAt(15), true);
});
