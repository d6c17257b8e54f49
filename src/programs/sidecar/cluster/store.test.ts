import assert from 'node:assert/strict';
import { test } from 'node:test';

import { splitChanges } from '../../../database/changes/records.suite.ts';
import type { Shards } from './shards.ts';
import { Store } from './store.ts';

test('receive() does not report a shard as caught up in the middle of a transaction', async () => {
  const changes = ({ after }: { after: number }) =>
    after === 2 ? Promise.resolve({ records: [], through: 2 }) : splitChanges({ after });
  const store = new Store({ changes } as unknown as Shards);
  const partial = await store.receive(0, { after: 0, sender: 1 });
  assert.deepEqual([partial.through, partial.isCaughtUp], [0, false]);
  assert.equal((await store.receive(0, { after: 3, sender: 1 })).isCaughtUp, true);
});
