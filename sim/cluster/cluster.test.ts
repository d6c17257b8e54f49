import assert from 'node:assert/strict';
import { test } from 'node:test';

import { intercept, undoIntercepts } from './intercept.ts';
import { ALL_BUGS, editedSources } from './proof/bug-sources.ts';
import { simulate } from './proof/simulate.ts';
import { selectStories } from './stories/all.ts';

test('every deliberate bug still fits the source', () => {
  for (const [name, { edits }] of Object.entries(ALL_BUGS))
    assert.ok(editedSources(edits).size > 0, name);
});

test('selectStories() takes names and families, and refuses others', () => {
  const names = (text: string): string[] => selectStories(text).map(({ name }) => name);
  assert.deepEqual(names('volume,volume/gate'), ['volume', 'volume/gate']);
  assert.deepEqual(names('volume/').slice(0, 2), ['volume', 'volume/hold']);
  for (const text of ['', 'vol', 'vol/']) assert.throws(() => names(text), /There is no story/);
});

test('editedSources() refuses a text that is missing or ambiguous', () => {
  for (const right of ['no such text', 'export'])
    assert.throws(() => editedSources([['index.ts', right, '']]), /index.ts must have this once/);
});

test('--bugs refuses an unknown bug', async () => {
  assert.match(await simulate(['--bugs', 'misspelled']), /^No deliberate bug matches/);
});

test('undoIntercepts() restores what an unfinished script has replaced', () => {
  const target = { value: 1 };
  intercept(target, 'value', (value) => value + 1);
  const late = intercept(target, 'value', (value) => value * 10);
  assert.equal(target.value, 20);
  undoIntercepts();
  late[Symbol.dispose]();
  assert.equal(target.value, 1);
});
