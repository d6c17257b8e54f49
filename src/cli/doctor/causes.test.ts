import assert from 'node:assert/strict';
import { test } from 'node:test';

import { definitionOf, PROBLEMS } from '../../base/pure/problems/table.ts';
import { withoutEffects } from './causes.ts';
import { found } from './listed.ts';

function checkCauses(kind: string, effects: readonly string[]): void {
  const path = [...effects, kind];
  const definition = definitionOf(kind);
  assert.ok(definition !== null, `No such kind: ${path.join(' follows ')}`);
  assert.ok(!effects.includes(kind), `A cycle: ${path.join(' follows ')}`);
  const { here = [], anywhere = [] } = definition.follows ?? {};
  for (const cause of [...here, ...anywhere]) checkCauses(cause, path);
}

test('each cause in the table of problems exists, and no kind follows from itself', () => {
  for (const kind of Object.keys(PROBLEMS)) checkCauses(kind, []);
});

test('withoutEffects() does not blame a node that is down for a cut between two others', () => {
  const cuts = ['b', 'c'].map((subject) => found({ kind: 'disconnected', subject }, 'a'));
  const down = found({ kind: 'node-down' }, 'c');
  assert.deepEqual(withoutEffects([down, ...cuts]), [down, cuts[0]]);
});
