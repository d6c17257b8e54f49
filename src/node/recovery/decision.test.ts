import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  type ArchiveChoice,
  type Comparison,
  NO_PREFERENCE,
} from '../../cluster/databases/recovery-plan.ts';
import type { NodeLogs } from '../../cluster/local/node-logs.ts';
import { EMPTY_CONFIG } from '../../replication/raft/config-codec.ts';
import type { Member } from '../../replication/raft/config.ts';
import { decideRecovery, type OtherMember, otherMemberOf, type Remains } from './decision.ts';

const IDS = ['a', 'b', 'c', 'd', 'e'];

const NEWER = [{ kind: 'writes', name: 'main', volume: null, lineage: 1, timeMs: 0 }] as const;

const PREFERS_NODE = { preference: { all: 'node', byName: [] } } as const;
const PREFERS_ARCHIVE = { preference: { all: 'archive', byName: [] } } as const;

function compared(fields: Partial<Comparison>): Partial<Remains> {
  return {
    comparison: {
      through: 1,
      newer: [],
      strangers: [],
      catalog: 'node',
      choices: [],
      losses: [],
      ...fields,
    },
  };
}

function choosing(source: ArchiveChoice['source']): Partial<Remains> {
  return compared({ choices: [{ name: 'main', source } as ArchiveChoice] });
}

function member(id: string): Member {
  return { id, incarnation: id } as Member;
}

/** A node of five. `ends` has `TERM.INDEX` for each group. */
function logs(id: string, ends: string, fields: Partial<NodeLogs> = {}): NodeLogs {
  const positions = ends.split(' ').map((end) => end.split('.').map(Number));
  return {
    id,
    incarnation: id,
    cluster: 'old',
    config: { ...EMPTY_CONFIG, voters: IDS, members: IDS.map(member) },
    isWitness: false,
    lastWriteMs: 100,
    ends: positions.map(([term = 0, index = 0]) => ({ term, index })),
    ...fields,
  };
}

const OWN = logs('a', '2.5 2.5');

function beside(ends: string, fields: Partial<NodeLogs> = {}): Partial<Remains> {
  return { others: [otherMemberOf(OWN, member('b'), logs('b', ends, fields))] };
}

function answering(...ids: string[]): Partial<Remains> {
  return { others: ids.map((id): OtherMember => ({ id, kind: 'unknown', reason: '' })) };
}

const WITNESS = { own: { ...OWN, isWitness: true }, isBareWitness: true };

const BOTH_AHEAD =
  /^b has more of \(number 1\), and this node has more of \(number 0\).*--prefer node$/;

const CASES: Readonly<Record<string, readonly [Partial<Remains>, RegExp]>> = {
  'a lone survivor': [{}, /^optional$/],
  'a minority': [answering('b'), /^optional$/],
  'a minority and a replica': [answering('b', 'replica'), /^optional$/],
  'a majority': [answering('b', 'c'), /majority is left \(a, b, c\)/],
  'a majority despite --accept-loss': [{ ...answering('b', 'c'), acceptsLoss: true }, /majority/],
  'an equal survivor': [beside('2.5 2.5', { lastWriteMs: 200 }), /^optional$/],
  'a longer log': [beside('2.5 2.6'), /Run quorlite recover on b/],
  'a longer log and --accept-loss': [{ ...beside('2.5 2.6'), acceptsLoss: true }, /^given up$/],
  'a longer log of a deposed leader': [beside('2.5 1.9'), /^optional$/],
  'a longer log and --prefer': [{ ...beside('2.5 2.6'), ...PREFERS_NODE }, /recover on b/],
  'a longer log with an earlier clock': [beside('2.5 2.6', { lastWriteMs: 1 }), /recover on b/],
  'mixed logs with a later write': [beside('2.4 2.6', { lastWriteMs: 101 }), BOTH_AHEAD],
  'mixed logs with an earlier write': [beside('2.4 2.6', { lastWriteMs: 99 }), BOTH_AHEAD],
  'mixed logs and --prefer node': [{ ...beside('2.4 2.6'), ...PREFERS_NODE }, /^optional$/],
  'mixed logs and --accept-loss': [{ ...beside('2.4 2.6'), acceptsLoss: true }, /^given up$/],
  'mixed logs and a choice for one name': [
    { ...beside('2.4 2.6'), preference: { all: null, byName: [['main', 'node']] } },
    BOTH_AHEAD,
  ],
  'a newer witness': [beside('2.9 2.9', { isWitness: true }), /^optional$/],
  'a new node at an old address': [beside('3.9', { incarnation: 'new' }), /^optional$/],
  'a recovered member': [beside('3.9', { cluster: 'new', config: EMPTY_CONFIG }), /b is recovered/],
  'its own interrupted recovery': [beside('2.5 2.6', { cluster: 'older' }), /^optional$/],
  'a lone witness': [{ ...WITNESS, ...compared({ newer: NEWER }) }, /a witness has no data/],
  'a witness beside older data': [{ ...WITNESS, ...beside('1.1 1.1') }, /recover on b/],
  'a newer archive': [compared({ newer: NEWER }), /^required$/],
  'a newer archive and --accept-loss': [
    { ...compared({ newer: NEWER }), acceptsLoss: true },
    /^given up$/,
  ],
  'an unreadable archive': [{ isArchiveUnreadable: true }, /Make it readable/],
  'a node of a replaced cluster': [{ successor: 'c2' }, /replaced by cluster c2/],
  'a successor that is lost too': [{ successor: 'c2', acceptsLoss: true }, /given up/],
  'a successor whose branch was compared': [
    { successor: 'c2', ...compared({ newer: NEWER }) },
    /replaced by cluster c2.*add --prefer archive/,
  ],
  'the chosen branch of a successor': [
    { successor: 'c2', ...compared({ newer: NEWER }), ...PREFERS_ARCHIVE },
    /^required$/,
  ],
  'a choice without the branch of the successor': [
    { successor: 'c2', ...PREFERS_ARCHIVE },
    /replaced by cluster c2.*, add --accept-loss$/,
  ],
  'a successor that still writes its branch': [
    { successor: 'c2', ...compared({}), ...PREFERS_ARCHIVE, isArchiveGrowing: true },
    /still writes the archive/,
  ],
  'an archive that is still written': [{ isArchiveGrowing: true }, /still writes the archive/],
  'a newer archive that can no longer be read': [{ earlier: 'required' }, /^required$/],
  'an archive without anything newer': [compared({}), /^optional$/],
  'two pasts': [choosing('undecided'), /diverged in main\..*--prefer archive$/],
  'two pasts of the catalog': [compared({ catalog: 'undecided' }), /diverged in the names,/],
  'two pasts after new writes': [{ ...choosing('undecided'), earlier: 'too late' }, /--prefer/],
  'the chosen past of the archive': [choosing('archive'), /^required$/],
  'the chosen past of the node, which keeps the other': [choosing('node'), /^required$/],
  'an archive that was given up': [{ earlier: 'given up' }, /^given up$/],
};

for (const [name, [remains, expected]] of Object.entries(CASES))
  test(`decideRecovery() judges ${name}`, () => {
    const decision = decideRecovery({
      own: OWN,
      isBareWitness: false,
      others: [],
      comparison: null,
      preference: NO_PREFERENCE,
      isArchiveGrowing: false,
      successor: null,
      isArchiveUnreadable: false,
      earlier: 'optional',
      acceptsLoss: false,
      ...remains,
    });
    assert.match(decision.kind === 'refuse' ? decision.text : decision.archive, expected);
  });
