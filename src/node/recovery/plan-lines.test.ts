import assert from 'node:assert/strict';
import { test } from 'node:test';

import type {
  ArchiveChoice,
  Comparison,
  OwnSubject,
  RecoveryPlan,
} from '../../cluster/databases/recovery-plan.ts';
import { linesOf } from './plan-lines.ts';
import { ownSubject, planOf, stateOf } from './plan.suite.ts';

const OWN_TIME = '1970-01-01T00:00:01.000Z';
const ARCHIVE_TIME = '1970-01-01T00:00:02.000Z';

const SHOP = ownSubject('database', 'shop', 2);
const VOLUME = ownSubject('volume', 'v', 3);

const CHOICE: ArchiveChoice = {
  kind: 'database',
  name: 'shop',
  lineage: 2,
  archivedLineage: 2,
  change: 'writes',
  clockMs: 2000,
  states: [{ group: 2, index: 20 }],
  warning: null,
  otherPast: null,
  source: 'archive',
};

const COMPARISON: Comparison = {
  through: 1,
  newer: [],
  strangers: [],
  catalog: 'node',
  choices: [],
  losses: [],
};

function alone(
  subject: OwnSubject,
  fields: Partial<OwnSubject>,
  keepsUnproven = false,
): RecoveryPlan {
  return planOf({ own: [{ ...subject, ...fields }], keepsUnproven });
}

function chosen(fields: Partial<ArchiveChoice>, own = [SHOP]): RecoveryPlan {
  return planOf({ own, comparison: { ...COMPARISON, choices: [{ ...CHOICE, ...fields }] } });
}

/** The outcome, the time, `GROUP.INDEX` of each state, and what is given up. */
type Expected = readonly [string, string | null, string, ...string[]];

const NO_STATE = 'this node has no consistent state of it';

const CASES: Readonly<Record<string, readonly [RecoveryPlan, Expected]>> = {
  'a current database': [alone(SHOP, {}), ['continues', OWN_TIME, '2.10']],
  'a database without writes': [
    alone(SHOP, { state: { ...stateOf({ group: 2 }), clockMs: 0 } }),
    ['continues', null, '2.10'],
  ],
  'a volume with a file that is ahead': [
    alone(VOLUME, { state: stateOf({ group: 3 }, { group: 4, index: 7, isCurrent: false }) }),
    ['goes back', OWN_TIME, '3.10 4.7', 'later writes, which this node has only in part'],
  ],
  'a volume whose decided restore is taken back': [
    alone(VOLUME, { losesRestore: true }),
    [
      'goes back',
      OWN_TIME,
      '3.10',
      'its last load, restore or fork, which this node has only in part',
    ],
  ],
  'a database whose load has not arrived': [
    alone(SHOP, { group: 9, state: stateOf({ group: 2, isCurrent: false }) }),
    [
      'goes back',
      OWN_TIME,
      '2.10',
      'its last load, restore or fork, which this node has only in part',
    ],
  ],
  'a database that has not arrived': [
    alone(SHOP, { state: 'not received' }),
    ['dropped', null, '', NO_STATE],
  ],
  'a main database that has not arrived': [
    alone(SHOP, { name: 'main', state: 'not received' }),
    ['empty', null, '', NO_STATE],
  ],
  'a damaged database': [
    alone(SHOP, { state: 'unusable' }, true),
    ['left out', null, '', 'this node cannot use its copy'],
  ],
  'a volume without a state': [
    alone(VOLUME, { state: 'not received' }),
    ['left out', null, '', NO_STATE],
  ],
  'such a volume with --accept-loss': [
    alone(VOLUME, { state: 'not received' }, true),
    ['unproven', null, '', NO_STATE],
  ],
  'an unfinished volume with --accept-loss': [
    alone(VOLUME, { state: 'unfinished' }, true),
    ['left out', null, '', 'its creation has not ended on this node'],
  ],
  'later writes in the archive': [chosen({}), ['from archive', ARCHIVE_TIME, '2.20']],
  'a database that only the archive has': [chosen({}, []), ['from archive', ARCHIVE_TIME, '2.20']],
  'a drop in the archive': [chosen({ change: 'drop', states: [] }), ['dropped', ARCHIVE_TIME, '']],
  'an incomplete archive': [
    chosen({ warning: 'a gap' }),
    ['from archive', ARCHIVE_TIME, '2.20', 'later changes, which the archive has only in part'],
  ],
  'two pasts without a choice': [
    chosen({ otherPast: 'other', source: 'undecided' }),
    [
      'undecided',
      null,
      '',
      `the node's data until ${OWN_TIME}, or the archive's data until ${ARCHIVE_TIME}`,
    ],
  ],
  'two pasts with --prefer node': [
    chosen({ otherPast: 'other', source: 'node' }),
    ['continues', OWN_TIME, '2.10', `the archive's data until ${ARCHIVE_TIME}, kept as other`],
  ],
  'two pasts with --prefer archive': [
    chosen({ otherPast: 'other' }),
    ['from archive', ARCHIVE_TIME, '2.20', `the node's data until ${OWN_TIME}, kept as other`],
  ],
  'a drop in the other past': [
    chosen({ otherPast: 'other', source: 'node', change: 'drop' }),
    ['continues', OWN_TIME, '2.10', `the archive's drop at ${ARCHIVE_TIME}`],
  ],
};

for (const [name, [plan, expected]] of Object.entries(CASES))
  test(`linesOf() describes ${name}`, () => {
    const lines = linesOf(plan).map(({ outcome, time, states, givenUp }) => {
      const positions = states.map(({ group, index }) => `${group}.${index}`);
      return [outcome, time, positions.join(' '), ...givenUp];
    });
    assert.deepEqual(lines, [expected]);
  });

test('linesOf() lists volumes first, and each kind by name', () => {
  const plan = chosen({ name: 'new', lineage: 7 }, [
    SHOP,
    VOLUME,
    ownSubject('database', 'main', 1),
  ]);
  assert.deepEqual(
    linesOf(plan).map(({ name }) => name),
    ['v', 'main', 'new', 'shop'],
  );
});

test("linesOf() uses the archive's name only if the names come from there", () => {
  const newer = [{ kind: 'name', name: 'store', volume: null, lineage: 2, timeMs: 0 }] as const;
  const nameWith = (catalog: Comparison['catalog']) =>
    linesOf(planOf({ own: [SHOP], comparison: { ...COMPARISON, newer, catalog } }))[0]?.name;
  assert.equal(nameWith('archive'), 'store');
  assert.equal(nameWith('node'), 'shop');
});
