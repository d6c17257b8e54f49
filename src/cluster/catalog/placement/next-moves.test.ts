import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RELEASE_FORMAT } from '../../../database/state/entry.ts';
import { planRebalance } from '../../placement/rebalance.ts';
import { reportOn } from '../../placement/report.ts';
import { catalogOf } from '../contents.ts';
import { MOVES_MAX, placementActions } from './next-moves.ts';
import { firstPlacement } from './placement.ts';
import { landscapeOf, teamFor } from './teams.ts';

const NINE = 'abcdefghi';

/** `absent` maps nodes to how long they have been away. They are replaced after 10 ms. */
function presenceOf(ids, { absent = {}, leaving = '', zones = 1 } = {}) {
  const members = [...ids].map((id, at) => {
    const role = leaving.includes(id) ? 'leaving' : 'voter';
    return {
      id,
      incarnation: id,
      peerAddress: '',
      clientAddress: '',
      role,
      zone: `z${Math.floor((at * zones) / ids.length)}`,
    };
  });
  return {
    members,
    replaceAfterMs: 10,
    isPresent: (id) => !(id in absent),
    absentMs: (id) => absent[id] ?? 0,
  };
}

/** Each team is its nodes, its number of databases, and where those are if not on these nodes. */
function catalogWith(teams, drains = '', copies = 3) {
  const databases = teams.flatMap(([nodes, count, at = nodes], team) =>
    Array.from({ length: count }, () => ({
      team: team + 1,
      placement: JSON.stringify(firstPlacement([...at])),
    })),
  );
  return catalogOf({
    databases: databases.map((row, at) => ({
      ...row,
      id: at + 2,
      name: `d${at}`,
      settings: JSON.stringify({ copies }),
    })),
    teams: teams.map(([nodes], at) => ({
      id: at + 1,
      copies: 3,
      nodes: JSON.stringify([...nodes]),
    })),
    drains: drains.split('').map((incarnation) => ({ incarnation })),
    operations: [],
    upgrades: [{ format: RELEASE_FORMAT }],
  });
}

/** Creates databases one by one, and returns the teams. */
function teamsAfter(count, presence) {
  const teams = [];
  for (let made = 0; made < count; made++) {
    const { id, nodes } = teamFor(landscapeOf(catalogWith(teams), presence), 3);
    teams[id - 1] = [nodes.join(''), (teams[id - 1]?.[1] ?? 0) + 1];
  }
  return teams;
}

const THREE = [
  ['abc', 5],
  ['def', 5],
  ['ghi', 5],
];
const staffed = (catalog, presence) =>
  placementActions(catalog, presence).map(({ kind, nodes }) => `${kind} ${nodes?.join('')}`);

test('teamFor() gives nine nodes three teams, each over all zones', () => {
  assert.deepEqual(teamsAfter(15, presenceOf(NINE)), THREE);
  assert.deepEqual(teamsAfter(3, presenceOf(NINE, { zones: 3 })), [
    ['adg', 1],
    ['beh', 1],
    ['cfi', 1],
  ]);
});

test('teamFor() loads nodes about equally when three does not divide their number', () => {
  for (const ids of ['abcd', 'abcde', 'abcdefg']) {
    const { nodes } = reportOn(
      catalogWith(teamsAfter(4 * ids.length, presenceOf(ids))),
      presenceOf(ids),
    );
    for (const { databases } of nodes)
      assert.ok(Math.abs(databases - 12) <= 1, `${ids}: ${databases}`);
  }
});

test('placementActions() replaces a node after its time, unless many are absent', () => {
  const catalog = catalogWith(THREE);
  assert.deepEqual(staffed(catalog, presenceOf(NINE, { absent: { c: 9 } })), []);
  assert.deepEqual(staffed(catalog, presenceOf(NINE, { absent: { c: 10 } })), ['staff abd']);
  const many = presenceOf(NINE, { absent: { c: 10, f: 10, i: 0 } });
  assert.deepEqual(staffed(catalog, many), []);
  assert.match(reportOn(catalog, many).problems.join(), /No move begins while c, f, i are absent/);
  assert.deepEqual(staffed(catalogWith(THREE, 'c'), many), ['staff abd']);
});

test('placementActions() lowers the copies only for a removal without another node', () => {
  const catalog = catalogWith([['abc', 1]]);
  assert.deepEqual(staffed(catalog, presenceOf('abc', { absent: { c: 10 } })), []);
  assert.deepEqual(staffed(catalogWith([['abc', 1]], 'c'), presenceOf('abc')), []);
  assert.deepEqual(staffed(catalog, presenceOf('abcd', { leaving: 'c', absent: { d: 0 } })), []);
  assert.deepEqual(staffed(catalog, presenceOf('abc', { leaving: 'c' })), ['staff ab']);
  assert.deepEqual(staffed(catalogWith([['ab', 1]]), presenceOf('abd')), ['staff abd']);
});

test('placementActions() begins few moves, repairs first, and needs a majority', () => {
  const catalog = catalogWith([
    ['abd', 9, 'abe'],
    ['abf', 9, 'abc'],
  ]);
  const moved = (absent) =>
    placementActions(catalog, presenceOf(NINE, { absent })).map(({ id }) => id);
  assert.equal(moved({}).length, MOVES_MAX);
  assert.deepEqual(moved({ c: 0 }), [11, 12]);
  const stuck = catalogWith([['def', 1, 'abc']]);
  assert.deepEqual(placementActions(stuck, presenceOf(NINE, { absent: { a: 0, b: 0 } })), []);
});

test('placementActions() goes without a lost node that has no substitute', () => {
  const presence = presenceOf('abc', { absent: { c: 10 } });
  const [{ placement }] = placementActions(catalogWith([['abc', 1, 'a']]), presence);
  assert.deepEqual(placement.goal, ['a', 'b']);
  const arrived = catalogWith([['abc', 1, 'ab']]);
  assert.deepEqual(placementActions(arrived, presence), []);
  assert.equal(reportOn(arrived, presence).remaining, 0);
  assert.deepEqual(placementActions(arrived, presenceOf('abc'))[0].placement.goal, ['a', 'b', 'c']);
});

test('reportOn() names an absent node for which a move waits', () => {
  const catalog = catalogWith([['abc', 1, 'abd']], 'd');
  for (const absent of [{ c: 0 }, { c: 10 }]) {
    const presence = presenceOf('abcd', { absent });
    assert.deepEqual(placementActions(catalog, presence), []);
    assert.match(reportOn(catalog, presence).problems.join(), /Moves wait for c, which is absent/);
  }
});

test('placementActions() moves a database to all nodes before it ends its placement', () => {
  const goals = (at, options) =>
    placementActions(catalogWith([['abc', 1, at]], '', 0), presenceOf('abcde', options)).map(
      ({ placement }) => placement && placement.goal.join(''),
    );
  assert.deepEqual(goals('abc'), ['abcde']);
  assert.deepEqual(goals('abc', { leaving: 'e' }), ['abcd']);
  assert.deepEqual(goals('abcde'), [null]);
  assert.deepEqual(goals('abc', { absent: { e: 0 } }), [null]);
});

test('reportOn() plans nothing for a drained node while a database returns to all nodes', () => {
  const { nodes, remaining } = reportOn(catalogWith([['abc', 1]], 'c', 0), presenceOf('abcd'));
  assert.equal(remaining, 1);
  assert.equal(nodes.find(({ id }) => id === 'c').planned, 0);
});

test('planRebalance() spreads 300 databases over six more nodes, and then rests', () => {
  const plan = planRebalance(catalogWith([['abc', 300]]), presenceOf(NINE));
  assert.deepEqual(
    plan.map(({ team, ids }) => [team.nodes.join(''), ids.length]),
    [
      ['def', 100],
      ['ghi', 100],
    ],
  );
  assert.equal(new Set(plan.flatMap(({ ids }) => ids)).size, 200);
  assert.deepEqual(planRebalance(catalogWith(THREE), presenceOf(NINE)), []);
});

test('placementActions() merges equal teams, so that an emptied node gets a new one', () => {
  const twins = catalogWith([
    ['abc', 1],
    ['cab', 2],
    ['abc', 1],
    ['bca', 1],
  ]);
  const [{ kind, ids, from, team }] = placementActions(twins, presenceOf('abcd'));
  assert.deepEqual([kind, ids, from, team.id], ['assign', [3, 4], 2, 1]);
  assert.ok(planRebalance(twins, presenceOf('abcd')).some((one) => one.team.nodes.includes('d')));
});
