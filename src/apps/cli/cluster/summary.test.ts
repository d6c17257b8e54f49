import assert from 'node:assert/strict';
import { test } from 'node:test';

import { METRICS } from '../../../server/metrics/table.ts';
import { statusLines } from './status.ts';
import { summaryOf } from './summary.ts';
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
  const names = ['main', ...Array.from({ length: 99 }, (_, at) => `t${at}`)];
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
    'Archive:   none',
    '',
    'error    c: The cluster cannot reach p: gone',
    'warning  b: The node lacks a current copy of database main (and 99 more)',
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
