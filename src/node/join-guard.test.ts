import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseUser } from '../cluster/users/user.ts';
import { Users } from '../cluster/users/users.ts';
import { guardOf } from './join-guard.ts';

test('guardOf() answers not-ready until the users are loaded, then checks them', async () => {
  const users = new Users([]);
  const asked = (joinAs: string | null): Promise<string | null> => {
    const names = { id: 'n2', incarnation: 'a', peerAddress: 'b:2', clientAddress: '' };
    return new Promise((resolve) => {
      guardOf(users)({ member: { ...names, role: 'voter', zone: '' }, joinAs }, resolve);
    });
  };
  users.expect();
  assert.match((await asked('ann:a')) ?? '', /^not-ready: /);
  users.follow([]);
  assert.equal(await asked(null), null);
  users.follow([parseUser({ username: 'ann', password: 'a', perms: ['join'] })]);
  assert.equal(await asked('ann:a'), null);
  assert.match((await asked(null)) ?? '', /^unauthorized: An anonymous node may not join/);
  assert.match((await asked('ann:b')) ?? '', /^unauthorized: unknown user or wrong password/);
});
