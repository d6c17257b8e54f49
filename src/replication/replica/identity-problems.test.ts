import assert from 'node:assert/strict';
import { test } from 'node:test';

import { IdentityProblems } from './identity-problems.ts';

test('IdentityProblems reports a problem once, until it has not been seen for a while', () => {
  const problems = new IdentityProblems();
  const subjectsAt = (nowMs: number): string[] => problems.at(nowMs).map((one) => one.subject);
  problems.note({ kind: 'went_back', subject: 'n1' }, 0);
  for (const nowMs of [0, 20_000]) problems.note({ kind: 'lost_writes', subject: 'n2' }, nowMs);
  assert.deepEqual(subjectsAt(20_000), ['n1', 'n2']);
  assert.deepEqual(subjectsAt(49_000), ['n1', 'n2']);
  assert.deepEqual(subjectsAt(50_000), ['n1']);
  assert.deepEqual(subjectsAt(3_600_000), []);
});

test('IdentityProblems keeps a limited number', () => {
  const problems = new IdentityProblems();
  for (let port = 0; port < 100; port++)
    problems.note({ kind: 'own_cluster', subject: `host:${port}` }, 0);
  assert.equal(problems.at(0).length, 16);
});
