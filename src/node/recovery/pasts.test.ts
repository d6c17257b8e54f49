import assert from 'node:assert/strict';
import { test } from 'node:test';

import { spanNamed } from '../../cluster/archive/log.suite.ts';
import { pastsOf } from './pasts.ts';

const METADATA = 2;
const FILE = 3;
const SHARED_RUN = 'a1a2a3a4a5a6a7a8';
const RUNS = { earlier: [[SHARED_RUN, 15]], id: 'b1b2b3b4b5b6b7b8' };

function droppedAt(index, ending) {
  const end = { index, digest: `archived-${index}`, clockMs: 1, settings: 0 };
  return { endedMs: 5, ending, spans: [spanNamed('span', { point: end, end })] };
}

/** Both sides have the same metadata of a volume. The archive has its file up to the index 20. */
function pastsOfVolume({ file, ending, hasArchivedEnd }) {
  const databases = { 'c-2': droppedAt(10, 'lost') };
  if (ending !== 'absent') databases['c-3'] = { ...droppedAt(20, ending), runs: RUNS };
  const end = { index: 10, digest: 'archived-10' };
  const logs = { [METADATA]: { name: 'metadata', ...end }, [FILE]: { name: 'file', ...file } };
  const survived = { cluster: 'c', newestId: FILE, logs };
  const own = { end, states: [{ group: METADATA }, { group: FILE }] };
  const node = { survived, hasState: () => hasArchivedEnd };
  return pastsOf({ manifest: { databases } }, node, { own, offered: METADATA });
}

for (const [situation, index, digest, ending, hasArchivedEnd, expected] of [
  ['has the same commits', 20, 'archived-20', 'lost', true, 'one'],
  ['is behind', 15, 'archived-15', 'whole', false, 'one'],
  ['has a commit in a gap of the archive', 16, 'own', 'whole', false, 'two'],
  ['has gone on after the seal', 21, 'own', 'whole', true, 'one'],
  ['has a commit in place of the seal', 20, 'own', 'whole', false, 'two'],
  ['has several commits in place of the seal', 25, 'own', 'whole', false, 'two'],
  ['has commits that an erasure has kept from the archive', 25, 'own', 'lost', true, 'two'],
  ['is a load that the archive lacks', 25, 'own', 'absent', false, 'two'],
])
  test(`a dropped volume has the pasts '${expected}' if its file ${situation}`, async () => {
    const file = { index, digest, run: [SHARED_RUN, index] };
    assert.equal(await pastsOfVolume({ file, ending, hasArchivedEnd }), expected);
  });
