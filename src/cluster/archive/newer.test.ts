import assert from 'node:assert/strict';
import { test } from 'node:test';

import { hashOfUsers, type Survived } from '../catalog/survived.ts';
import { type Archived, emptyManifest, type Manifest } from './manifest.ts';
import { newerInArchive } from './newer.ts';

const SURVIVED: Survived = {
  cluster: 'c',
  logs: { 1: { name: 'a', index: 10, clockMs: 100 }, 4: { name: 'a', index: 2, clockMs: 0 } },
  newestId: 4,
  catalogMs: 50,
  usersHash: hashOfUsers([]),
  acceptsLoss: false,
};

function archive(key: string, end: object, fields: Partial<Archived> = {}): Partial<Manifest> {
  const spans = [{ end: { index: 10, clockMs: 100, ...end } }];
  return { databases: { [key]: { name: 'a', endedMs: null, spans, ...fields } as Archived } };
}

const CASES: Readonly<Record<string, readonly [Partial<Manifest>, string]>> = {
  'the same log': [archive('c-1', {}), ''],
  'a shorter log': [archive('c-1', { index: 9, clockMs: 90 }), ''],
  'an empty database': [archive('c-4', { index: 0 }), ''],
  'a longer log': [archive('c-1', { index: 11 }), 'a 100'],
  'a shorter log of a later leader': [archive('c-1', { index: 9, clockMs: 110 }), 'a 110'],
  'a later database': [archive('c-5', {}, { name: 'b' }), 'b 100'],
  'a database that the survivor has dropped': [archive('c-2', {}), ''],
  'a later drop': [archive('c-1', {}, { endedMs: 120 }), 'a 120'],
  'a later name': [archive('c-1', {}, { name: 'b' }), 'b 100'],
  'an earlier name': [{ ...archive('c-1', {}, { name: 'b' }), timeMs: 40 }, ''],
  'later users': [{ users: [['ann', '{}']] }, '(users) 200'],
  'earlier users': [{ users: [['ann', '{}']], timeMs: 40 }, ''],
  'an earlier cluster': [archive('b-1', { index: 11 }), ''],
};

for (const [name, [fields, expected]] of Object.entries(CASES))
  test(`newerInArchive() judges ${name}`, () => {
    const newer = newerInArchive({ ...emptyManifest(), timeMs: 200, ...fields }, SURVIVED);
    assert.equal(newer.map((one) => `${one.name} ${one.timeMs}`).join(), expected);
  });
