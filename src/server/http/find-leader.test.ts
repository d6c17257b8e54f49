import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { findLeader } from '../../database/requests/find-leader.ts';
import { FakeDatabase, nodeOf } from './fake-database.suite.ts';
import { levelOf } from './parameters.ts';

function databaseAs(role: string): FakeDatabase {
  const database = new FakeDatabase();
  database.statusChanges = { role, voter: false };
  database.leaderNode = null;
  database.caughtUp = (): Promise<void> => {
    database.leaderNode = nodeOf(2);
    return Promise.resolve();
  };
  return database;
}

test('findLeader() asks only if the database sleeps or is on other nodes', async () => {
  assert.equal((await findLeader(databaseAs('outside'), 1000))?.id, 'n2');
  assert.equal((await findLeader(databaseAs('joining'), 1000))?.id, 'n2');
  assert.equal(await findLeader(databaseAs('follower'), 1000), null);
});

test('findLeader() does not trust an earlier answer on a node without a copy', async () => {
  const database = new FakeDatabase();
  database.statusChanges = { role: 'outside' };
  database.failure = new QuorliteError('timeout', 'No majority');
  assert.equal(await findLeader(database, 1000), null);
});

test('levelOf() takes auto for weak on a node without a copy', () => {
  assert.equal(levelOf('auto', databaseAs('outside')), 'weak');
  assert.equal(levelOf('auto', databaseAs('learner')), 'none');
});
