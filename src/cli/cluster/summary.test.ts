import assert from 'node:assert/strict';
import { test } from 'node:test';

import { at, reportOf, SILENT, witnessAt } from '../../cluster/redundancy/facts.suite.ts';
import type { MemberFacts } from '../../cluster/redundancy/facts.ts';
import { METRICS } from '../../server/metrics/table.ts';
import { statusLines } from './status.ts';
import { type Summary, summaryOf } from './summary.ts';
import type { Surveyed } from './survey.ts';

const MEMBER = { peerAddress: 'p', version: '1', voter: true, leader: false, error: 'gone' };

function seen(id: string, samples: readonly string[]): Surveyed {
  const usual = ['members 3', 'members_connected 2', `disk_free_bytes ${2 ** 31}`];
  const types = Object.entries(METRICS).map(([name, [kind]]) => `# TYPE ${name} ${kind}`);
  const values = [...samples, ...usual].map((sample) => `quorlite_${sample}`);
  const metrics = [...types, ...values].join('\n');
  const store = { node_id: id, election_timeout: '1s' };
  const status = { node: { current_time: '' }, http: { auth: '' }, store };
  return {
    member: { ...MEMBER, id, url: `http://${id}`, reachable: true },
    sighting: { kind: 'seen', observation: { status, metrics, offsetMs: 0, roundTripMs: 0 } },
  };
}

function unseen(id: string, reachable: boolean): Surveyed {
  const member = { ...MEMBER, id, url: `http://${id}`, reachable };
  return { member, sighting: { kind: 'unseen', reason: 'refused' } };
}

function leads(database: string, term: number): string[] {
  return [
    `raft_role{database="${database}",role="leader"} 1`,
    `raft_term{database="${database}"} ${term}`,
  ];
}

test('status adds up the lag, and shows a problem of many databases in one line', () => {
  const names = ['main', ...Array.from({ length: 99 }, (_, n) => `t${n}`)];
  const led = names.flatMap((name) => [
    ...leads(name, 1),
    `replication_lag_entries{database="${name}",member="b"} 20`,
    `replication_lag_entries{database="${name}",member="c"} 7`,
  ]);
  const missing = names.map((name) => `database_copy_missing{database="${name}"} 1`);
  const nodes = [seen('a', led), seen('b', missing), unseen('c', false)];
  assert.deepEqual(statusLines(summaryOf({ nodes, databases: 10_000 })), [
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
    'warning  b: The node lacks a current copy of database main, t0, t1 (and 97 more)',
    '',
    '`quorlite doctor cluster` says what to do.',
  ]);
});

test('summaryOf() prefers the leader with the newer term', () => {
  const nodes = [seen('a', leads('main', 1)), seen('b', leads('main', 2)), seen('c', [])];
  assert.equal(summaryOf({ nodes, databases: 1 }).leader, 'b');
});

test('summaryOf() counts a node as up if only the other nodes reach it', () => {
  const judged = (reachable: boolean): unknown => {
    const nodes = [seen('a', leads('main', 1)), unseen('b', reachable), unseen('c', false)];
    const { available, problems } = summaryOf({ nodes, databases: 1 });
    return [available, problems.find(({ node }) => node === 'b')?.message];
  };
  assert.deepEqual(judged(true), [true, 'This command cannot ask http://b: refused']);
  assert.deepEqual(judged(false), [false, 'The cluster cannot reach p: gone']);
});

test('status reports stuck moves as a problem', () => {
  const nodes = [seen('a', ['placement_databases 8', 'placement_stuck 2'])];
  assert.match(
    statusLines(summaryOf({ nodes, databases: 9 })).join(),
    /2 database\(s\) cannot move/,
  );
});

test('status shows the placement as the best connected node sees it, if there is any', () => {
  const lineOf = (...nodes: Surveyed[]): string | undefined =>
    statusLines(summaryOf({ nodes, databases: 9 })).find((line) => line.startsWith('Placement'));
  const cutOff = seen('a', ['members_connected 0', 'placement_databases 8', 'placement_lacking 8']);
  const sound = seen('b', [
    'placement_databases 8',
    'placement_lacking 1',
    'placement_remaining 2',
  ]);
  assert.equal(lineOf(cutOff, sound), 'Placement: 8 with copies, 1 lacking a copy, 2 yet to move');
  assert.equal(lineOf(seen('a', ['placement_databases 0'])), undefined);
});

function summarized(nodes: readonly Surveyed[], shop: Record<string, MemberFacts>): Summary {
  const catalog = Object.entries(shop).map(
    ([id, one]) => [id, one === SILENT ? one : at(1)] as const,
  );
  const report = reportOf({ catalog: Object.fromEntries(catalog), shop });
  return summaryOf({ nodes, databases: 2, redundancy: { kind: 'seen', report } });
}

const LEADER = seen('a', leads('main', 1));
const LAGS = ['x', 'y'].map((name) => `database_copy_missing{database="${name}"} 1`);
const SHORT_CHAIN = 'chain_members_missing{database="z"} 1';
const NO_ROOM = 'volume_room_bytes{volume="v"} 0';
const GAVE_UP = witnessAt(9, { after: 7, hasGivenUp: true });
const WHOLE = { a: at(9), b: at(9), c: at(9) };

const SINGLE_CAUSES: [string, Surveyed[], Record<string, MemberFacts>, RegExp][] = [
  [
    'a node that is down',
    [seen('b', ['members_connected 1', SHORT_CHAIN]), unseen('c', false)],
    { ...WHOLE, c: SILENT },
    /^error c .*gone. The loss of a or b would stop all databases. The replication chain/,
  ],
  [
    'a node that is cut off',
    [seen('b', []), seen('c', ['members_connected 0', 'raft_has_leader{database="x"} 0'])],
    { ...WHOLE, c: SILENT },
    /^error c The cluster cannot reach/,
  ],
  [
    'a full disk',
    [seen('b', [NO_ROOM]), seen('c', ['disk_low 1', 'disk_free_bytes 0', NO_ROOM, ...LAGS])],
    WHOLE,
    /^error c .*almost full.*no room for the volume v/,
  ],
  [
    'a disk that hangs',
    [seen('b', [SHORT_CHAIN]), seen('c', ['disk_sick 1', ...LAGS])],
    { ...WHOLE, c: { ...at(3), state: 'sick' } },
    /^error c The disk hangs/,
  ],
  ['a lagging node', [seen('b', []), seen('c', LAGS)], WHOLE, /^warning c .* database x, y$/],
  [
    'a witness without room',
    [seen('b', LAGS), seen('w', [`disk_free_bytes ${2 ** 27}`])],
    { a: at(9), b: at(3), w: GAVE_UP },
    /^error w The loss of a would destroy .* shop: .*disk of the witness w.* 128 MiB are free/,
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

test('status calls no cluster available whose majority lacks a database', () => {
  const nodes = [LEADER, unseen('b', false), seen('w', [])];
  const summary = summarized(nodes, { a: at(3), b: SILENT, w: GAVE_UP });
  assert.equal(summary.available, false);
  assert.match(statusLines(summary).join('\n'), /PARTLY UNAVAILABLE.*Start b.*quorlite recover/s);
  assert.doesNotMatch(summary.problems.map(({ advice }) => advice).join(), /remove/);
});
