import assert from 'node:assert/strict';
import { test } from 'node:test';

import { WatchedProblems } from '../../../base/pure/problems/list.suite.ts';
import { Scope } from '../../../base/system/scope.ts';
import { catalogOf } from '../../../cluster/catalog/contents.ts';
import type { LoadParts } from '../../../cluster/history/publish.ts';
import type { OwnFolder, OwnFolders } from '../../tables/own-folders.ts';
import { OwnFolderUpkeep } from './upkeep.ts';

/** Runs the upkeep on the folders of two volumes that are gone, and returns its calls. */
async function roundWith(sync: (scope: Scope) => Promise<void>): Promise<string[]> {
  const { logger, clock } = new WatchedProblems();
  using scope = new Scope({ logger, clock });
  const calls: string[] = [];
  const left = { id: null, hasOnlyScratch: true, owner: null, lastMount: null };
  const folderOf = (volume: string): OwnFolder => ({ ...left, volume, directory: volume });
  // The first round finds nothing, and is followed by the deletion of what a crash has left.
  const lists = [[], ['a', 'b'].map(folderOf)];
  const folders: OwnFolders = {
    list: async () => lists.shift() ?? [],
    measure: async () => 0,
    setOwner: async () => assert.fail('No folder has an owner'),
    async discard({ volume }) {
      calls.push(`discard ${volume}`);
      await sync(scope);
    },
    async deleteDiscarded(signal) {
      signal.throwIfAborted();
      calls.push('delete');
    },
  };
  const agent = {
    catalog: catalogOf({ databases: [], operations: [] }),
    named: new Map(),
    catchUp: async () => undefined,
    async until() {
      if (lists.length === 0) scope.stop();
      setImmediate(() => clock.advance(1000));
    },
  };
  const node = { opened: { disk: {}, disks: { problem: null } }, host: { cluster: 'c' } };
  const table = { readPairs: async () => new Map() };
  const parts = { agent, node, table, logger, scope } as unknown as LoadParts;
  const upkeep = new OwnFolderUpkeep(parts, {
    folders,
    isOpen: () => false,
    readId: async () => null,
  });
  await upkeep.run();
  return calls;
}

test('OwnFolderUpkeep deletes a discarded folder although its sync has failed', async () => {
  const error = Object.assign(new Error('Input/output error'), { syscall: 'fsync', code: 'EIO' });
  const calls = await roundWith(() => Promise.reject(error));
  assert.deepEqual(calls, ['delete', 'discard a', 'discard b', 'delete']);
});

test('OwnFolderUpkeep takes no further step if the node stops during a sync', async () => {
  const calls = await roundWith(async (scope) => scope.stop());
  assert.deepEqual(calls, ['delete', 'discard a']);
});
