import assert from 'node:assert/strict';
import { test } from 'node:test';

import { recordOf } from '../../cluster/catalog/records.ts';
import type { PinNote } from '../../database/pinned/files.ts';
import type { MetadataFile } from '../past/metadata-files.ts';
import { holdingOf, notedPositions, storedPositions, UNSTORED } from './proof.ts';

/** A group that begins at the index 10, and whose log has jumped from 30 to 40. */
const RECORD = { ...recordOf({ id: 1, name: 'a' }, true), begins: 10, jumps: [[30, 40]] } as const;

const RANGE = { from: 20, to: 50 };

for (const [what, position, range, expected] of [
  ['the first state of the range', 20, RANGE, 'held'],
  ['the last state of the range', 50, RANGE, 'held'],
  ['the state before a jump', 30, RANGE, 'held'],
  ['the state after a jump', 40, RANGE, 'held'],
  ['a later state', 51, RANGE, 'awaited'],
  ['a state of a group that has not arrived', 10, null, 'awaited'],
  ['an earlier state', 19, RANGE, 'gone'],
  ['an index within a jump', 35, RANGE, 'gone'],
  ['a state of a replaced group', 9, null, 'gone'],
  ['a position that was never stored', UNSTORED, null, 'gone'],
] as const)
  test(`holdingOf() calls ${what} ${expected}`, () => {
    assert.equal(holdingOf(RECORD, position, range), expected);
  });

test('holdingOf() calls each state of a dropped group gone', () => {
  assert.equal(holdingOf(undefined, 20, RANGE), 'gone');
});

test('storedPositions() tells the position 0 from none', () => {
  const files = [
    { token: 'a', position: 0 },
    { token: 'b', position: null },
  ] as MetadataFile[];
  assert.deepEqual(
    [...storedPositions(files)],
    [
      ['a', 0],
      ['b', UNSTORED],
    ],
  );
});

const STATE = { group: 1, index: 8, lastCommit: 5 };
const NOTE: PinNote = { kind: 'state', group: 1, index: 5, positions: { a: 0, b: null, c: 7 } };

test('notedPositions() accepts a note from the last commit up to the state', () => {
  for (const index of [5, 8])
    assert.deepEqual(
      notedPositions({ ...NOTE, index }, STATE),
      new Map([
        ['a', 0],
        ['c', 7],
      ]),
    );
});

test('notedPositions() ignores a note that describes other content', () => {
  const others = [
    { ...NOTE, index: 4 },
    { ...NOTE, index: 9 },
    { ...NOTE, group: 2 },
  ];
  for (const note of [...others, { kind: 'given up' } as const, undefined])
    assert.equal(notedPositions(note, STATE), null, JSON.stringify(note));
});
