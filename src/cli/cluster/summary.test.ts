import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeFigures } from '../../base/pure/node-figures.ts';
import {
  describeProblem,
  type Problem,
  type ProblemReport,
} from '../../base/pure/problems/problem.ts';
import { at, reportOf, SILENT, witnessAt } from '../../cluster/redundancy/facts.suite.ts';
import type { MemberFacts } from '../../cluster/redundancy/facts.ts';
import type { Observation } from '../doctor/observe.ts';
import { statusLines } from './status.ts';
import { type Summary, summaryOf } from './summary.ts';
import type { Surveyed } from './survey.ts';

const MEMBER = { peerAddress: 'p', version: '1', voter: true, leader: false, error: 'gone' };

const FIGURES: NodeFigures = {
  connected: 2,
  diskFreeBytes: 2 ** 31,
  syncMs: 1,
  leads: 0,
  lags: [],
  partial: false,
  placement: null,
  certificates: [],
  volumes: [],
};

interface NodeState extends Partial<NodeFigures> {
  /** The term in which the node leads `main`. */
  readonly term?: number;
  readonly isOlder?: true;
  readonly status?: Partial<Observation['status']>;
}

function listed(report: ProblemReport): Problem {
  return { ...describeProblem(report), since: 'noon' };
}

function seen(id: string, reports: readonly ProblemReport[], state: NodeState = {}): Surveyed {
  const { term = 0, isOlder, status: given, ...changed } = state;
  const figures = { ...FIGURES, ...changed };
  const raft = { state: term === 0 ? 'Follower' : 'Leader', term };
  const status = {
    node: { current_time: '' },
    http: { auth: 'disabled' },
    store: { node_id: id, election_timeout: '1s', raft },
    ...(!isOlder && { figures, problems: reports.map(listed) }),
    ...given,
  };
  const observation = { status, connected: figures.connected, offsetMs: 0, roundTripMs: 0 };
  return {
    member: { ...MEMBER, id, url: `http://${id}`, reachable: true },
    sighting: { kind: 'seen', observation },
  };
}

function unseen(id: string, reachable: boolean): Surveyed {
  const member = { ...MEMBER, id, url: `http://${id}`, reachable };
  return { member, sighting: { kind: 'unseen', reason: 'refused' } };
}

function summaryFor(...nodes: Surveyed[]): Summary {
  return summaryOf({ nodes, databases: 10_000, redundancy: { kind: 'unseen', reason: '' } });
}

function problemLinesOf(...nodes: Surveyed[]): string[] {
  return statusLines(summaryFor(...nodes)).filter((line) => /^(error|warning) /.test(line));
}

const LEADER = seen('a', [], { term: 1 });
const LAGS: ProblemReport = { kind: 'lagging' };

test('status shows the figures and the problems of each node', () => {
  const lags = [
    { member: 'b', entries: 2000 },
    { member: 'c', entries: 700 },
  ];
  const leader = seen('a', [], { term: 1, leads: 100, partial: true, lags });
  assert.deepEqual(statusLines(summaryFor(leader, seen('b', [LAGS]), unseen('c', false))), [
    'The cluster is available: 2 of 3 voters are up, and a leads main.',
    '',
    'NODE  STATE  ROLE    LEADS  LAG    DISK FREE  VERSION  URL',
    'a     up     leader  100    0      2.0 GiB    1        http://a',
    'b     up     voter   0      2,000  2.0 GiB    1        http://b',
    'c     DOWN   voter   -      -      -          1        http://c',
    '',
    'Databases: 10,000 (LEADS and LAG cover only 100 of those in use)',
    'Copies:    not checked',
    'Archive:   none',
    '',
    'error    c: The cluster cannot reach p: gone',
    'warning  b: The node lacks a current copy of some databases',
    '',
    '`quorlite doctor cluster` says what to do.',
  ]);
});

test('summaryOf() prefers the leader with the newer term', () => {
  const nodes = [LEADER, seen('b', [], { term: 2 }), seen('c', [])];
  assert.equal(summaryFor(...nodes).leader, 'b');
});

test('summaryOf() counts a node as up if only the other nodes reach it', () => {
  const judged = (reachable: boolean): unknown => {
    const nodes = [LEADER, unseen('b', reachable), unseen('c', false)];
    const { available, problems } = summaryFor(...nodes);
    return [available, problems.find(({ node }) => node === 'b')?.message];
  };
  assert.deepEqual(judged(true), [true, 'This command cannot ask http://b: refused']);
  assert.deepEqual(judged(false), [false, 'The cluster cannot reach p: gone']);
});

test('status shows a kind of a later release, and each stored loss once', () => {
  const later = { ...listed(LAGS), kind: 'later', message: 'Something new' };
  const loss = { ...listed({ kind: 'recovery-loss', message: 'Gone' }), seenBy: 'b' };
  const status = { problems: [later, { ...loss, id: 1 }, { ...loss, id: 2 }] };
  assert.deepEqual(problemLinesOf(seen('a', [], { status }), seen('b', [], { status })), [
    'warning  a, b: Something new',
    'warning  Gone (seen by b at noon). To dismiss it: quorlite dismiss 1',
    'warning  Gone (seen by b at noon). To dismiss it: quorlite dismiss 2',
  ]);
});

test('status warns if only some nodes ask for a login', () => {
  const guarded = seen('b', [], { status: { http: { auth: 'enabled' } } });
  assert.deepEqual(problemLinesOf(LEADER, guarded), [
    'warning  Authentication is disabled on a; enabled on b',
  ]);
});

test('status does not take an older node for a healthy one', () => {
  const nodes = [seen('a', [], { term: 1, isOlder: true }), seen('b', [], { leads: 1 })];
  const summary = summaryFor(...nodes);
  assert.deepEqual([summary.available, summary.leader], [true, 'a']);
  assert.deepEqual(
    summary.nodes.map(({ lagEntries }) => lagEntries),
    [null, null],
  );
  assert.match(problemLinesOf(...nodes).join(), /^warning +a: .*older release.*not checked/);
});

test('status shows the placement as the best connected node sees it, if there is any', () => {
  const lineOf = (...nodes: Surveyed[]): string | undefined =>
    statusLines(summaryFor(...nodes)).find((line) => line.startsWith('Placement'));
  const placement = { databases: 8, lacking: 1, remaining: 2, stuck: 0 };
  const cutOff = seen('a', [], { connected: 0, placement: { ...placement, lacking: 8 } });
  const sound = seen('b', [], { placement });
  assert.equal(lineOf(cutOff, sound), 'Placement: 8 with copies, 1 lacking a copy, 2 yet to move');
  assert.equal(lineOf(seen('a', [], { placement: { ...placement, databases: 0 } })), undefined);
});

function summarized(nodes: readonly Surveyed[], shop: Record<string, MemberFacts>): Summary {
  const catalog = Object.entries(shop).map(
    ([id, one]) => [id, one === SILENT ? one : at(1)] as const,
  );
  const report = reportOf({ catalog: Object.fromEntries(catalog), shop });
  return summaryOf({ nodes, databases: 2, redundancy: { kind: 'seen', report } });
}

const SHORT_CHAIN: ProblemReport = { kind: 'copies-lacking', message: 'The replication chain' };
const NO_ROOM: ProblemReport = { kind: 'volume-full', subject: 'v' };
const LOW: ProblemReport = { kind: 'space-low', message: '128 MiB are free' };
const GAVE_UP = witnessAt(9, { after: 7, hasGivenUp: true });
const WHOLE = { a: at(9), b: at(9), c: at(9) };

const SINGLE_CAUSES: [string, Surveyed[], Record<string, MemberFacts>, RegExp][] = [
  [
    'a node that is down',
    [seen('b', [{ kind: 'disconnected', subject: 'c' }, SHORT_CHAIN]), unseen('c', false)],
    { ...WHOLE, c: SILENT },
    /^error c .*gone. The loss of a or b would stop all databases. The replication chain/,
  ],
  [
    'a node that is cut off',
    [seen('b', []), seen('c', [{ kind: 'no-leader' }], { connected: 0 })],
    { ...WHOLE, c: SILENT },
    /^error c The cluster cannot reach/,
  ],
  [
    'a full disk',
    [seen('b', [NO_ROOM]), seen('c', [{ kind: 'disk-full' }, LOW, NO_ROOM, LAGS])],
    WHOLE,
    /^error c .*disk is full.*no room for a volume/,
  ],
  [
    'a disk that hangs',
    [seen('b', [SHORT_CHAIN]), seen('c', [{ kind: 'disk-sick' }, LAGS])],
    { ...WHOLE, c: { ...at(3), state: 'sick' } },
    /^error c The disk hangs/,
  ],
  ['a lagging node', [seen('b', []), seen('c', [LAGS])], WHOLE, /^warning c .* some databases$/],
  [
    'a witness without room',
    [seen('b', [LAGS]), seen('w', [LOW])],
    { a: at(9), b: at(3), w: GAVE_UP },
    /^error w The loss of a would destroy .* shop: .*disk of w could not keep.* 128 MiB are free/,
  ],
];

for (const [cause, others, shop, expected] of SINGLE_CAUSES) {
  test(`status has one finding for ${cause}`, () => {
    const { problems } = summarized([LEADER, ...others], shop);
    const lines = problems.map(({ level, node, message }) => `${level} ${node} ${message}`);
    assert.equal(lines.length, 1, lines.join('\n'));
    assert.match(lines.join(), expected);
  });
}

test("status prefers its own report on redundancy to a node's earlier one", () => {
  const redundancy = reportOf({ catalog: { ...WHOLE, c: SILENT } });
  const outdated = seen('b', [{ kind: 'degraded' }], { status: { redundancy } });
  assert.deepEqual(summarized([LEADER, outdated, seen('c', [])], WHOLE).problems, []);
});

test('status calls no cluster available whose majority lacks a database', () => {
  const nodes = [LEADER, unseen('b', false), seen('w', [])];
  const summary = summarized(nodes, { a: at(3), b: SILENT, w: GAVE_UP });
  assert.equal(summary.available, false);
  assert.match(statusLines(summary).join('\n'), /PARTLY UNAVAILABLE.*Start b.*quorlite recover/s);
  assert.doesNotMatch(summary.problems.map(({ advice }) => advice).join(), /remove/);
});
