import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Ancestry } from '../../../database/state/runs.ts';
import { folderWith, spanNamed } from '../log.suite.ts';
import { type Archived, emptyManifest, type Manifest } from '../manifest.ts';
import { KnownStates, writesOnlyIn, writesText } from './exclusive.ts';

/** Parses `a3 b7`: the run `a` up to the index 3, and then `b` up to 7. */
function ancestry(text: string): Ancestry {
  const runs = text.split(' ').filter((run) => run !== '');
  return runs.map((run) => [run.charAt(0), Number(run.slice(1))]);
}

/** A database whose last state has these runs. The time of that state equals its index. */
function row(name: string, runs: string, fields: Partial<Archived> = {}): Archived {
  const all = ancestry(runs);
  const [id = null, index = 0] = all.at(-1) ?? [];
  const spans =
    id === null ? [] : [spanNamed(name, { end: { index, digest: '', clockMs: index } })];
  const own = { name, lineage: name, begins: 0, settings: {} };
  return { ...folderWith(spans), ...own, runs: { earlier: all.slice(0, -1), id }, ...fields };
}

function manifestOf(...rows: Archived[]): Manifest {
  return { ...emptyManifest(), databases: Object.fromEntries(rows.entries()) };
}

test('KnownStates says whether any state contains or continues another', () => {
  const known = new KnownStates(['a3 b7', 'a5 c6', 'x2'].map(ancestry));
  const cases: [state: string, isContained: boolean, isContinued: boolean][] = [
    ['', true, true],
    ['a5', true, true],
    ['a6', false, true],
    ['a3 b7', true, true],
    ['a3 b8', false, true],
    ['a3 d4', false, true],
    ['x1', true, true],
    ['y1', false, false],
  ];
  for (const [state, ...expected] of cases) {
    const asked = ancestry(state);
    assert.deepEqual([known.contain(asked), known.continue(asked)], expected, state);
  }
});

const FOLDER = { settings: { volume: 'files' } };
const FILE = { settings: { volume: 'files/1' } };
const ENDED = { endedMs: 9 };

/** The rows of a branch, those of another, and what only the first has. */
const CASES: Readonly<Record<string, readonly [Archived[], Archived[], string[]]>> = {
  'the same state': [[row('shop', 'a5')], [row('shop', 'a5')], []],
  'a state that the other has continued': [[row('shop', 'a5')], [row('shop', 'a5 b9')], []],
  'a state that the other has renamed': [[row('shop', 'a5')], [row('store', 'a6')], []],
  'later writes': [[row('shop', 'a6')], [row('shop', 'a5 b9')], ['database shop 6']],
  'another past at the same index': [
    [row('shop', 'a5 b9')],
    [row('shop', 'a5 c9')],
    ['database shop 9'],
  ],
  'another database of the same name': [
    [row('shop', 'a5')],
    [row('shop', 'x9')],
    ['database shop 5'],
  ],
  'a state with which the other has begun': [
    [row('shop', 'a5')],
    [row('shop', '', { inherited: ancestry('a5') })],
    [],
  ],
  'a dropped database': [[row('shop', 'a5', ENDED)], [], []],
  'a database that nobody has written': [
    [row('shop', 'a1', { spans: [spanNamed('shop', { pageCount: 0 })] })],
    [],
    [],
  ],
  'a database without a base': [[row('shop', '')], [], []],
  'content that a load has replaced': [
    [row('shop', 'a5', ENDED), row('shop', 'x9')],
    [row('shop', 'x9')],
    [],
  ],
  'a load whose base has not arrived': [
    [row('shop', 'a5', ENDED), row('store', '', { lineage: 'shop' })],
    [],
    ['database store 5'],
  ],
  'the databases of a volume': [
    [row('folder', 'a5', FOLDER), row('file', 'b8', FILE), row('files', 'c2')],
    [],
    ['volume files 8', 'database files 2'],
  ],
};

for (const [name, [own, other, expected]] of Object.entries(CASES))
  test(`writesOnlyIn() judges ${name}`, () => {
    const known = KnownStates.of([manifestOf(...other)]);
    const writes = writesOnlyIn(manifestOf(...own), (state) => known.contain(state));
    assert.deepEqual(
      writes.map((one) => `${one.kind} ${one.name} ${one.clockMs}`),
      expected,
    );
  });

test('writesText() names the last five databases or volumes, and the last time of all', () => {
  const writes = Array.from({ length: 7 }, (_, at) => ({
    kind: at === 5 ? ('volume' as const) : ('database' as const),
    name: `n${at}`,
    clockMs: 1000 * (at + 1),
  }));
  assert.equal(writesText(writes.slice(0, 1)), 'writes to n0 until 1970-01-01T00:00:01.000Z');
  assert.equal(
    writesText(writes),
    'writes to n6, the volume n5, n4, n3, n2 and 2 more until 1970-01-01T00:00:07.000Z',
  );
});
