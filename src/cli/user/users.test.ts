import assert from 'node:assert/strict';
import { test } from 'node:test';

import { describeUser, rightsIn } from './users.ts';

const NOWHERE = { allow: null, db: null, tables: null };

test('rightsIn() changes the permissions of one scope', () => {
  const allow = ['query'] as const;
  const tables = ['city', 'a b'];
  const cases = [
    [{}, {}],
    [{ allow }, { perms: ['query'] }],
    [{ allow, db: 'shop' }, { databases: { shop: { perms: ['query'] } } }],
    [
      { allow, db: 'shop', tables },
      { databases: { shop: { tables: { city: ['query'], 'a b': ['query'] } } } },
    ],
    // An empty `allow` list revokes the permissions. In the result, null means "delete this field".
    [{ allow: [] }, { perms: null, databases: null }],
    [{ allow: [], db: 'shop' }, { databases: { shop: null } }],
    [
      { allow: [], db: 'shop', tables },
      { databases: { shop: { tables: { city: null, 'a b': null } } } },
    ],
  ] as const;
  for (const [given, fields] of cases)
    assert.deepEqual(rightsIn({ ...NOWHERE, ...given }), fields, JSON.stringify(given));
});

test('rightsIn() rejects --db without --allow, and --tables without --db', () => {
  assert.throws(() => rightsIn({ ...NOWHERE, db: 'shop' }), /^.*--db without --allow/);
  const given = { ...NOWHERE, allow: ['query'], tables: ['city'] } as const;
  assert.throws(() => rightsIn(given), /--tables without --db/);
});

test('describeUser() lists the login methods and the permissions per scope', () => {
  const user = { username: 'ann', perms: [], databases: {}, hasPassword: false, tokens: [] };
  assert.equal(describeUser(user), 'ann cannot log in\n  nothing is allowed\n');
  const shop = { perms: ['query', 'backup'], tables: { city: ['execute'], town: [] } } as const;
  const rights = {
    perms: ['status'],
    databases: { main: { perms: [], tables: {} }, shop },
  } as const;
  assert.equal(
    describeUser({ ...user, ...rights, hasPassword: true, tokens: ['a', 'b'] }),
    'ann logs in with a password, token a, token b\n' +
      '  everywhere: status\n' +
      '  database shop: query, backup\n' +
      '  table city of shop: execute\n',
  );
  assert.equal(
    describeUser({ ...user, username: '*', perms: ['ready'] }),
    '* means all clients, even anonymous ones\n  everywhere: ready\n',
  );
});
