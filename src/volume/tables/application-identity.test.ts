import assert from 'node:assert/strict';
import { test } from 'node:test';

import { digestsOfCommand, judgeNewcomer } from './application-identity.ts';

test('judgeNewcomer() refuses a node only if both its folder and its command are new', () => {
  const shop = { node: 'a', path: '/shop/data', ...digestsOfCommand(['shop']) };
  const wiki = { path: '/wiki/data', ...digestsOfCommand(['wiki']) };
  const same = { ...shop, volume: 'data', isNamed: false, hasFiles: false };
  for (const [differences, known, kind] of [
    [{}, [shop], 'accepted'],
    [{ path: wiki.path }, [shop], 'doubtful'],
    [{ command: wiki.command }, [shop], 'doubtful'],
    [wiki, [shop], 'refused'],
    [{ ...wiki, isNamed: true }, [shop], 'accepted'],
    [{ isNamed: true, hasFiles: true }, [shop], 'refused'],
    [wiki, [], 'accepted'],
  ] as const)
    assert.equal(judgeNewcomer({ ...same, ...differences }, known).kind, kind);
});

test('digestsOfCommand() returns the stored digest', () => {
  assert.equal(
    digestsOfCommand(['node', 'app.js']).command,
    'd52bf609694c2bbaaa1241926febb27deeda7486d262087ebf03ec2af3d2471e',
  );
});
