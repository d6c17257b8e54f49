import assert from 'node:assert/strict';
import { test } from 'node:test';

import { hashOfUsers, type Survived } from '../catalog/survived.ts';
import { type Archived, emptyManifest, type Manifest } from './manifest.ts';
import { newerInArchive } from './newer.ts';

const LOG = { name: 'a', hasCopy: true, index: 10, clockMs: 100 };

const SURVIVED: Survived = {
  cluster: 'c',
  logs: { 1: { ...LOG, lineage: 1 } },
  newestId: 4,
  catalogMs: 50,
  usersHash: hashOfUsers([]),
  archive: 'optional',
  takenThrough: null,
};

function archive(key: string, end: object, fields: Partial<Archived> = {}): Partial<Manifest> {
  const spans = [{ end: { index: 10, clockMs: 100, ...end } }];
  return {
    databases: {
      [key]: { name: 'a', endedMs: null, spans, lineage: key, settings: {}, ...fields } as Archived,
    },
  };
}

const VOLUME = {
  ...archive('c-1', {}, { settings: { volume: 'v' } }).databases,
  ...archive('c-5', { clockMs: 130 }, { name: 'b', settings: { volume: 'v/b' } }).databases,
};

const CASES: Readonly<Record<string, readonly [Partial<Manifest>, string, Survived['logs']?]>> = {
  'the same log': [archive('c-1', {}), ''],
  'a shorter log': [archive('c-1', { index: 9, clockMs: 90 }), ''],
  'an empty database': [
    archive('c-1', { index: 0 }),
    '',
    { 1: { ...LOG, lineage: 1, clockMs: 0 } },
  ],
  'a longer log': [archive('c-1', { index: 11 }), 'a 100'],
  'a shorter log of a later leader': [archive('c-1', { index: 9, clockMs: 110 }), 'a 110'],
  'a later database': [archive('c-5', {}, { name: 'b' }), 'b 100'],
  'a database that the survivor has dropped': [archive('c-2', {}), ''],
  'a later drop': [archive('c-1', {}, { endedMs: 120 }), 'a 120'],
  'a later name': [archive('c-1', {}, { name: 'b' }), 'b 100'],
  'an earlier name': [{ ...archive('c-1', {}, { name: 'b' }), timeMs: 40 }, ''],
  'later users': [{ ...archive('c-1', {}), users: [['ann', '{}']] }, '(users) 200'],
  'earlier users': [{ ...archive('c-1', {}), users: [['ann', '{}']], timeMs: 40 }, ''],
  'users from before a database of the survivor': [{ users: [['ann', '{}']] }, ''],
  'a later load': [archive('c-5', {}, { lineage: 'c-1' }), 'a 100'],
  'content that the survivor has replaced': [archive('c-1', {}), '', { 4: { ...LOG, lineage: 1 } }],
  'a load that the survivor has only heard of': [
    archive('c-1', {}),
    'a 100',
    { 4: { ...LOG, lineage: 1, hasCopy: false } },
  ],
  'a later file of a volume': [{ databases: VOLUME }, 'a 130'],
  'a later file of a volume that the survivor has dropped': [{ databases: VOLUME }, '', {}],
  'an earlier cluster': [archive('b-1', { index: 11 }), ''],
};

for (const [name, [fields, expected, logs = SURVIVED.logs]] of Object.entries(CASES))
  test(`newerInArchive() judges ${name}`, () => {
    const newer = newerInArchive(
      { ...emptyManifest(), timeMs: 200, ...fields },
      { ...SURVIVED, logs },
    );
    assert.equal(newer.map((one) => `${one.name} ${one.timeMs}`).join(), expected);
  });
