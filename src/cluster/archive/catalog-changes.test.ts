import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LATEST } from '../../database/history/moment.ts';
import { catalogOf } from '../catalog/contents.ts';
import { changeTo } from './catalog-changes.ts';
import { chooseByName } from './choose.ts';
import { type Archived, emptyManifest, keyOf } from './manifest.ts';

const CLUSTER = 'c'.repeat(32);

/** A group as release 0.3 has archived it at `sinceMs`. */
function group(id: number, more: Pick<Archived, 'name' | 'begins' | 'sinceMs' | 'renames'>) {
  const key = keyOf(CLUSTER, id);
  const point = { index: more.begins, clockMs: more.sinceMs, digest: '', settings: 0 };
  const span = { id: key, point, pageCount: 0, addedMs: 0, end: point, log: null, bytes: 0 };
  const rest = { lineage: key, endedMs: null, settings: {}, spans: [span], ending: null };
  return { [key]: { ...rest, ...more } };
}

test('changeTo() keeps the past of names in an archive that release 0.3 has taken over', () => {
  const renames = [{ name: 'prod', untilMs: 3000 }];
  const databases = {
    ...group(2, { name: 'old', begins: 1, sinceMs: 1000, renames }),
    ...group(3, { name: 'prod', begins: 0, sinceMs: 4000, renames: [] }),
  };
  const manifest = { ...emptyManifest(), cluster: CLUSTER, takenMs: 1000, databases };
  const rows = [
    { id: 2, name: 'old', begins: 1 },
    { id: 3, name: 'prod' },
  ];
  const change = changeTo(manifest, {
    cluster: CLUSTER,
    catalog: catalogOf({ databases: rows, operations: [] }),
    matched: null,
    names: new Map(),
    leftOut: new Set(),
    inherited: new Map(),
    start: { sinceMs: manifest.takenMs, lastRow: Infinity },
    timeMs: 5000,
    isOld: () => false,
  });
  const upgraded = { ...manifest, databases: { ...databases, ...change.databases } };
  for (const one of [manifest, upgraded]) {
    const { archived } = chooseByName({ manifest: one }, 'prod', { ...LATEST, clockMs: 2000 });
    assert.equal(archived.name, 'old');
  }
});

test('changeTo() starts an inherited name at the fork, whatever its stamps say', () => {
  for (const [createdMs, renamedMs] of [
    [9e9, 3000],
    [1000, 9e9],
  ] as const) {
    const rows = [
      { id: 1, holder: 2, name: 'old', since: createdMs, until: renamedMs },
      { id: 2, holder: 2, name: 'prod', since: renamedMs, until: null },
    ];
    const { databases } = changeTo(emptyManifest(), {
      cluster: CLUSTER,
      catalog: catalogOf({ databases: [{ id: 2, name: 'prod' }], operations: [] }),
      matched: null,
      names: new Map([[2, rows]]),
      leftOut: new Set(),
      inherited: new Map(),
      start: { sinceMs: 5000, lastRow: 2 },
      timeMs: 6000,
      isOld: () => false,
    });
    const { namedMs, renames } = databases[keyOf(CLUSTER, 2)] ?? {};
    assert.deepEqual({ namedMs, renames }, { namedMs: 5000, renames: [] });
  }
});

test('changeTo() gives the state at the fork only to a group that had its name then', () => {
  const [kept, added] = [2, 3].map((id) => ({ id, name: `db${id}` }));
  const rowOf = ({ id, name }: typeof kept, since: number) =>
    [id, [{ id, holder: id, name, since, until: null }]] as const;
  const { databases } = changeTo(emptyManifest(), {
    cluster: CLUSTER,
    catalog: catalogOf({ databases: [kept, added], operations: [] }),
    matched: null,
    names: new Map([rowOf(kept, 1000), rowOf(added, 5500)]),
    leftOut: new Set(),
    inherited: new Map([2, 3].map((id) => [id, [['run', id]]])),
    start: { sinceMs: 5000, lastRow: 2 },
    timeMs: 6000,
    isOld: () => false,
  });
  assert.deepEqual(databases[keyOf(CLUSTER, 2)]?.inherited, [['run', 2]]);
  assert.equal(Object.hasOwn(databases[keyOf(CLUSTER, 3)], 'inherited'), false);
});

test('changeTo() never calls a group whole that the catalog lacks', () => {
  const databases = group(2, { name: 'gone', begins: 0, sinceMs: 1000, renames: [] });
  const changeAfter = (seq: number) =>
    changeTo(
      { ...emptyManifest(), cluster: CLUSTER, databases },
      {
        cluster: CLUSTER,
        catalog: catalogOf({ databases: [], operations: [], sqlite_sequence: [{ seq }] }),
        matched: null,
        names: new Map(),
        leftOut: new Set(),
        inherited: new Map(),
        start: null,
        timeMs: 5000,
        isOld: () => false,
      },
    );
  assert.equal(changeAfter(2).databases[keyOf(CLUSTER, 2)]?.ending, 'lost');
  assert.throws(() => changeAfter(1), /it has databases that this cluster lacks/);
});

test('changeTo() leaves out only what had ended at the fork, whatever its stamp says', () => {
  const retired = [2, 3].map((id) => ({ id, name: `db${id}`, ended: 1000 }));
  const { databases } = changeTo(emptyManifest(), {
    cluster: CLUSTER,
    catalog: catalogOf({ databases: [], operations: [], retired }),
    matched: null,
    names: new Map(retired.map(({ id }) => [id, []])),
    leftOut: new Set(),
    inherited: new Map(),
    start: { sinceMs: 5000, lastRow: 2, retired: new Set([2]) },
    timeMs: 6000,
    isOld: () => false,
  });
  assert.deepEqual(Object.keys(databases), [keyOf(CLUSTER, 3)]);
});
