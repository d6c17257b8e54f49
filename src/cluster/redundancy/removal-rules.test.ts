import assert from 'node:assert/strict';
import { test } from 'node:test';

import { at, reportOf, SILENT, witnessAt } from './facts.suite.ts';
import type { MemberFacts } from './facts.ts';
import { drainObstacleOf, removalObstacleOf } from './removal-rules.ts';

const KEEPS = witnessAt(9, { after: 3 });
const GAVE_UP = witnessAt(9, { after: 7, hasGivenUp: true });
const DAMAGED = at(9, { damage: 1 });

const CASES: [string, string, Record<string, MemberFacts>, RegExp][] = [
  ['a witness that keeps nothing', 'w', { a: at(9), b: at(9), w: KEEPS }, /^none/],
  ['a witness that keeps writes', 'w', { a: at(9), b: at(3), w: KEEPS }, /^passing.*second copy/],
  ['the witness of a stopped node', 'w', { a: at(9), b: SILENT, w: KEEPS }, /^lasting.*Start b/],
  ['a stopped standby', 'b', { a: at(9), b: SILENT, w: GAVE_UP }, /^none/],
  ['a lost node during the hand-over', 'a', { a: SILENT, b: at(3), w: KEEPS }, /^none/],
  ['a lost node with the only copy', 'a', { a: SILENT, b: at(3), w: GAVE_UP }, /^lasting.*recover/],
  ['the only intact copy', 'a', { a: at(9), b: DAMAGED, w: KEEPS }, /^passing.*only complete/],
  ['a silent node beside damage', 'a', { a: SILENT, b: DAMAGED, w: KEEPS }, /--accept-loss/],
  ['damage that no node can repair', 'a', { a: DAMAGED, b: DAMAGED, c: DAMAGED }, /^none/],
  ['one of two damaged copies', 'a', { a: DAMAGED, b: DAMAGED, w: KEEPS }, /--accept-loss/],
  [
    'damage everywhere, and a lagging node',
    'a',
    { a: DAMAGED, b: at(3, { damage: 1 }), w: GAVE_UP },
    /^passing/,
  ],
  [
    'a silent node with other damage',
    'b',
    { a: DAMAGED, b: { ...DAMAGED, state: 'silent' }, w: KEEPS },
    /--accept-loss/,
  ],
  [
    'a last copy on a sick disk',
    'a',
    { a: at(9), b: { ...at(9), state: 'sick' }, w: KEEPS },
    /^lasting.*disk of b/,
  ],
  ['one of four with one down', 'a', { a: at(9), b: at(9), c: at(9), d: SILENT }, /^none/],
];

for (const [name, id, main, expected] of CASES) {
  test(`removalObstacleOf() judges ${name}`, () => {
    const obstacle = removalObstacleOf(reportOf({ main }), id, false);
    assert.match(obstacle === null ? 'none' : `${obstacle.kind} ${obstacle.text}`, expected);
  });
}

test('drainObstacleOf() keeps the only complete copy of a team, unless its node is silent', () => {
  const obstacleOf = (a: MemberFacts, id: string): string | null =>
    drainObstacleOf(reportOf({ shop: { a, b: DAMAGED, c: at(3) } }, 'team'), id);
  assert.match(String(obstacleOf(at(9), 'a')), /only complete copy of the database shop/);
  assert.equal(obstacleOf(at(9), 'b'), null);
  assert.equal(obstacleOf(SILENT, 'a'), null);
});
