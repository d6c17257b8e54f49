import assert from 'node:assert/strict';
import { test } from 'node:test';

import { catalogOf } from '../catalog/contents.ts';
import { hashOfUsers, type Survived } from '../catalog/survived.ts';
import { type Archived, emptyManifest, type Manifest } from './manifest.ts';
import { type HasState, laterCatalogOf, newerInArchive } from './newer.ts';

const LOG = { name: 'a', hasCopy: true, index: 10, clockMs: 100, digest: 'own' };

/** A catalog that differs from each archive. Neither has marks, as after release 0.7. */
const FOUND = {
  catalog: catalogOf({ databases: [{ id: 4, name: 'z' }], operations: [] }),
  notes: {},
};

const hasState: HasState = (group, { digest }) => group === 1 && digest === 'earlier';

/** A state that the survivor's history has. */
const HAD = { digest: 'earlier' };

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
  const spans = [{ end: { index: 10, clockMs: 100, digest: 'own', ...end } }];
  return {
    databases: {
      [key]: { name: 'a', endedMs: null, spans, lineage: key, settings: {}, ...fields } as Archived,
    },
  };
}

const VOLUME = {
  ...archive('c-1', HAD, { settings: { volume: 'v' } }).databases,
  ...archive('c-5', { clockMs: 130 }, { name: 'b', settings: { volume: 'v/b' } }).databases,
};

const CASES: Readonly<Record<string, readonly [Partial<Manifest>, string, Survived['logs']?]>> = {
  'the same log': [archive('c-1', {}), ''],
  'a shorter log': [archive('c-1', { index: 9, clockMs: 90, digest: 'earlier' }), ''],
  'an empty database': [
    archive('c-1', { index: 0, digest: 'earlier' }),
    '',
    { 1: { ...LOG, lineage: 1, clockMs: 0 } },
  ],
  'a longer log': [archive('c-1', { index: 11 }), 'a 100'],
  'a shorter log of a later leader': [
    archive('c-1', { index: 9, clockMs: 110, digest: 'x' }),
    'a 110',
  ],
  'a shorter and earlier log of another past': [
    archive('c-1', { index: 9, clockMs: 90, digest: 'x' }),
    'a 90',
  ],
  'an equally long log of another past': [archive('c-1', { digest: 'x' }), 'a 100'],
  'a shorter log with a later clock': [
    archive('c-1', { index: 9, clockMs: 110, digest: 'earlier' }),
    '',
  ],
  'a later database': [archive('c-5', {}, { name: 'b' }), 'b 100'],
  'a state that the survivor had before its drop': [archive('c-1', HAD), '', {}],
  'a state that the survivor is not known to have had before its drop': [
    archive('c-2', {}),
    'a 100',
  ],
  'a later drop': [archive('c-1', {}, { endedMs: 120 }), 'a 120'],
  'a later name': [archive('c-1', {}, { name: 'b' }), 'b 100'],
  'an earlier name': [{ ...archive('c-1', {}, { name: 'b' }), timeMs: 40 }, ''],
  'later users': [{ ...archive('c-1', {}), users: [['ann', '{}']] }, '(users) 200'],
  'earlier users': [{ ...archive('c-1', {}), users: [['ann', '{}']], timeMs: 40 }, ''],
  'users from before a database of the survivor': [{ users: [['ann', '{}']] }, ''],
  'a later load': [archive('c-5', {}, { lineage: 'c-1' }), 'a 100'],
  'content that the survivor has replaced': [
    archive('c-1', HAD),
    '',
    { 4: { ...LOG, lineage: 1 } },
  ],
  'other content than the survivor has replaced': [
    archive('c-1', {}),
    'a 100',
    { 4: { ...LOG, lineage: 1 } },
  ],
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
    const manifest = { ...emptyManifest(), cluster: 'c', timeMs: 200, ...fields };
    const survived = { ...SURVIVED, logs };
    const laterCatalog = laterCatalogOf(manifest, survived, FOUND);
    const newer = newerInArchive(manifest, { survived, hasState, laterCatalog });
    assert.equal(newer.map((one) => `${one.name} ${one.timeMs}`).join(), expected);
  });
