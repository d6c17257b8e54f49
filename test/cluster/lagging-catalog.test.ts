import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { ManualClock } from '../../src/base/pure/manual-clock.ts';
import { Sfc32 } from '../../src/base/pure/prng.ts';
import type { DatabaseNode } from '../../src/cluster/catalog/database-node.ts';
import { NodeDatabases } from '../../src/cluster/catalog/databases.ts';
import { Departures } from '../../src/cluster/catalog/departures.ts';
import { FollowedDatabases } from '../../src/cluster/catalog/followed.ts';
import { INITIAL_DATABASE } from '../../src/cluster/catalog/records.ts';
import type { Users } from '../../src/cluster/users/users.ts';
import type { ReplicatedDatabase } from '../../src/database/requests/replicated-database.ts';
import { Runner } from '../../src/sqlite/execute/runner.ts';
import { DEFAULT_LIMITS } from '../../src/sqlite/execute/work.ts';
import type { Work } from '../../src/sqlite/request/command.ts';
import { openEmpty } from '../../src/sqlite/wasm/database.suite.ts';

test('create() and configure() succeed once committed, even if the catalog lags', async (t) => {
  const runner = new Runner(openEmpty(), { now: () => 0, recorder: null, version: () => 0 });
  const run = (work: Work, mode: 'read' | 'write') =>
    Promise.resolve({ body: runner.run({ ...work, mode }, DEFAULT_LIMITS).results.slice() });
  let isBehind = false;
  const catalog = {
    status: () => ({ appliedIndex: 1 }),
    whenNewer: () => {},
    caughtUp: () =>
      isBehind ? Promise.reject(new QuorliteError('timeout', 'no leader')) : Promise.resolve(),
    query: ({ work }: { work: Work }) => run(work, 'read'),
    execute: ({ work }: { work: Work }) => {
      isBehind = true;
      return run(work, 'write');
    },
  } as unknown as ReplicatedDatabase;
  const { promise: loaded, resolve } = Promise.withResolvers<unknown>();
  const node = {
    isWitness: true,
    members: [],
    founders: [],
    had: () => true,
    keepMembersUntil: () => {},
    followChains: resolve,
    reloadSettingsOnOthers: () => Promise.resolve(),
  } as unknown as DatabaseNode;
  t.mock.method(Departures.prototype, 'look', () => {});
  t.mock.method(FollowedDatabases.prototype, 'follow', () => {});
  t.mock.method(FollowedDatabases.prototype, 'named', () => ({ record: INITIAL_DATABASE }));
  const databases = new NodeDatabases({
    logger: silentLogger,
    random: new Sfc32(1, 2),
    clock: new ManualClock(),
    users: { expect: () => {} } as unknown as Users,
  });
  t.mock.method(databases.users, 'follow', () => false);
  databases.enter(node, catalog);
  await loaded;
  const settings = { ...INITIAL_DATABASE.settings, changes: true };
  assert.deepEqual(await databases.configure('main', { changes: true }, 1), {
    name: 'main',
    id: 1,
    settings,
  });
  assert.deepEqual(await databases.create('shop', 1, { changes: true }), {
    name: 'shop',
    id: 2,
    settings,
  });
});
