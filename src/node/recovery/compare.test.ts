import assert from 'node:assert/strict';
import { test } from 'node:test';

import { factsInManifest } from '../../cluster/archive/catalog-facts.ts';
import { spanNamed } from '../../cluster/archive/log.suite.ts';
import { type Archived, emptyManifest } from '../../cluster/archive/manifest.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import { catalogOf } from '../../cluster/catalog/contents.ts';
import { hashOfUsers } from '../../cluster/catalog/survived.ts';
import { NO_PREFERENCE } from '../../cluster/databases/recovery-plan.ts';
import { compareWithArchive } from './compare.ts';
import { linesOf } from './plan-lines.ts';
import { ownSubject, planOf } from './plan.suite.ts';

/** The node has one database, `a`, in the group 2. Its log ends at 10, with the digest `end`. */
interface Case {
  /** The only group of the archive. Its log ends at 20. */
  readonly archived: Partial<Archived> & { readonly lineage: string };
  /** Whether that log passes through the node's end. */
  readonly follows?: true;
  /** Set if `a` is a SQLite file of a volume. */
  readonly volume?: string;
  /** Set if the group is the metadata of the left-out volume `v`, with no usable log. */
  readonly leftOut?: 'unusable' | 'not received';
  /** Set if the node has no state of the database `a`. */
  readonly lack?: 'unusable' | 'not received';
  /** Where the node's log ended at an earlier recovery. */
  readonly recoveredAt?: number;
}

/** Compares catalogs that have two pasts. Returns the plan's rows, and the source of the names. */
async function planFor(given: Case): Promise<string[]> {
  const { archived, follows, volume, leftOut, lack, recoveredAt = 10 } = given;
  const point = { index: 10, digest: follows ? 'end' : 'other', clockMs: 1, settings: 0 };
  const end = { ...point, index: 20, digest: 'later' };
  const spans = [spanNamed('span', { point: follows ? point : end, end })];
  const life = { sinceMs: 1, renames: [], endedMs: null, ending: null };
  const group = { name: 'a', settings: {}, spans, ...life, ...archived };
  const unmarked = { ...emptyManifest(), cluster: 'c', databases: { [group.lineage]: group } };
  const manifest = { ...unmarked, marks: [{ serial: 1, hash: factsInManifest(unmarked, 'c') }] };
  const row = { id: 2, name: 'a', settings: JSON.stringify({ volume }) };
  const database = { ...ownSubject('database', 'a', 2), ...(lack && { state: lack }) };
  const own = volume === undefined ? [database] : [];
  if (leftOut) own.push({ ...ownSubject('volume', 'v', 2), state: leftOut, remains: [] });
  const log = { name: 'a', lineage: 2, hasCopy: true, clockMs: 1, digest: 'end' };
  const comparison = await compareWithArchive({
    archive: { reader: { manifest, ownManifest: manifest } } as unknown as ArchiveSource,
    survived: {
      cluster: 'c',
      logs: { 2: { ...log, index: recoveredAt } },
      newestId: 2,
      catalogMs: 1,
      usersHash: hashOfUsers([]),
      archive: 'optional',
      takenThrough: null,
    },
    found: {
      catalog: catalogOf({ databases: [row], operations: [] }),
      notes: { marks: JSON.stringify([{ serial: 1, hash: 'own' }]) },
    },
    own,
    hasState: () => false,
    preference: NO_PREFERENCE,
  });
  const lines = linesOf(planOf({ own, comparison }));
  return [...lines.map(({ name, outcome }) => `${name} ${outcome}`), comparison.catalog];
}

const DROPPED = { endedMs: 5, ending: 'whole' } as const;

const DROPPED_VOLUME = {
  archived: { lineage: 'c-2', settings: { volume: 'v' }, ...DROPPED },
  volume: 'v',
} as const;

const CASES: Readonly<Record<string, readonly [Case, readonly string[]]>> = {
  'asks about two logs of one database': [
    { archived: { lineage: 'c-2' } },
    ['a undecided', 'node'],
  ],
  'asks about two databases with one name': [
    { archived: { lineage: 'c-3' } },
    ['a undecided', 'node'],
  ],
  'keeps two databases with one number apart': [
    { archived: { lineage: 'c-2', name: 'b', settings: { maxBytes: 1_000_000 } } },
    ['a continues', 'b from archive', 'node'],
  ],
  'ignores the drop of another database with the same number': [
    { archived: { lineage: 'c-2', name: 'b', ...DROPPED } },
    ['a continues', 'node'],
  ],
  "drops no volume's file for a database with its number": [
    { archived: { lineage: 'c-2', ...DROPPED }, volume: 'v/token' },
    ['node'],
  ],
  'knows a renamed database by its earlier name, and asks about the name': [
    { archived: { lineage: 'c-2', name: 'b', renames: [{ name: 'a', untilMs: 2 }] } },
    ['a undecided', 'undecided'],
  ],
  'knows a renamed database by its log': [
    { archived: { lineage: 'c-2', name: 'b' }, follows: true },
    ['a from archive', 'undecided'],
  ],
  'takes a drop that follows the log': [
    { archived: { lineage: 'c-2', ...DROPPED }, follows: true },
    ['a dropped', 'node'],
  ],
  'takes the drop of a volume of which the node has nothing': [
    { ...DROPPED_VOLUME, leftOut: 'not received' },
    ['v dropped', 'node'],
  ],
  'asks about the drop of a damaged volume': [
    { ...DROPPED_VOLUME, leftOut: 'unusable' },
    ['v undecided', 'node'],
  ],
  'takes the drop of a database of which the node has nothing': [
    { archived: { lineage: 'c-2', ...DROPPED }, lack: 'not received' },
    ['a dropped', 'node'],
  ],
  'asks about the drop of a damaged database': [
    { archived: { lineage: 'c-2', ...DROPPED }, lack: 'unusable' },
    ['a undecided', 'node'],
  ],
  "takes the archive's state of a damaged database": [
    { archived: { lineage: 'c-2' }, lack: 'unusable' },
    ['a from archive', 'node'],
  ],
  'asks about a drop if the node has gone on since an earlier recovery': [
    { archived: { lineage: 'c-2', ...DROPPED }, follows: true, recoveredAt: 5 },
    ['a undecided', 'node'],
  ],
};

for (const [name, [given, expected]] of Object.entries(CASES))
  test(`compareWithArchive() ${name}`, async () => {
    assert.deepEqual(await planFor(given), expected);
  });
