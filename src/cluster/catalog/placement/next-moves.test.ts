import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RELEASE_FORMAT } from '../../../database/state/entry.ts';
import { planRebalance } from '../../placement/rebalance.ts';
import { reportOn } from '../../placement/report.ts';
import { catalogOf } from '../contents.ts';
import { checkPlacement } from './check.ts';
import { Landscape, newNeed } from './landscape.ts';
import { MOVES_MAX, placementActions } from './next-moves.ts';
import { firstPlacement } from './placement.ts';
import { firstNodesFor } from './teams.ts';

const MIB = 2 ** 20;
const NINE = 'abcdefghi';

/** `absent` has how long nodes have been away. They are replaced after 10 ms. Sizes are MiB. */
function presenceOf(
  ids,
  { absent = {}, leaving = '', zones = 1, free = {}, sizes = [], sick = '' } = {},
) {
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
    isPresent: (id) => !(id in absent),
    lost: new Set(Object.keys(absent).filter((id) => absent[id] >= 10)),
    sick: new Set(sick),
    freeBytes: new Map(Object.entries(free).map(([id, size]) => [id, size * MIB])),
    sizes: new Map(sizes.map((size, at) => [at + 2, size * MIB])),
    received: new Map(),
    verdicts: new Map(),
  };
}

/** Each team is its nodes, its number of databases, and where those are if not on these nodes. */
function catalogWith(teams, drains = '', copies = 3) {
  const databases = teams.flatMap(([nodes, count, at = nodes, move = {}], team) =>
    Array.from({ length: count }, () => ({
      team: team + 1,
      placement: JSON.stringify({ ...firstPlacement([...at]), ...move }),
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
    const landscape = new Landscape(catalogWith(teams), presence);
    const { id, nodes } = landscape.teamOn(3, firstNodesFor(landscape, newNeed(3, 0)));
    teams[id - 1] = [nodes.join(''), (teams[id - 1]?.[1] ?? 0) + 1];
  }
  return teams;
}

const THREE = [
  ['abc', 5],
  ['def', 5],
  ['ghi', 5],
];
const assigned = (catalog, presence) =>
  placementActions(catalog, presence).map(
    ({ ids, team }) => `${ids.length} to ${team.nodes.toSorted().join('')}`,
  );

test('firstNodesFor() gives nine nodes three teams, each over all zones', () => {
  assert.deepEqual(teamsAfter(15, presenceOf(NINE)), THREE);
  assert.deepEqual(teamsAfter(3, presenceOf(NINE, { zones: 3 })), [
    ['adg', 1],
    ['beh', 1],
    ['cfi', 1],
  ]);
});

test('firstNodesFor() loads nodes about equally when three does not divide their number', () => {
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
  const spread = ['d', 'e', 'f', 'g', 'h'].map((node) => `1 to ab${node}`);
  assert.deepEqual(assigned(catalog, presenceOf(NINE, { absent: { c: 9 } })), []);
  assert.deepEqual(assigned(catalog, presenceOf(NINE, { absent: { c: 10 } })), spread);
  const many = presenceOf(NINE, { absent: { c: 10, f: 10, i: 0 } });
  assert.deepEqual(assigned(catalog, many), []);
  assert.match(reportOn(catalog, many).problems.join(), /No move begins while c, f, i are absent/);
  assert.deepEqual(assigned(catalogWith(THREE, 'c'), many).slice(0, 2), ['2 to abd', '1 to abe']);
});

test('placementActions() lowers the copies only for a removal without another node', () => {
  const catalog = catalogWith([['abc', 1]]);
  assert.deepEqual(assigned(catalog, presenceOf('abc', { absent: { c: 10 } })), []);
  assert.deepEqual(assigned(catalogWith([['abc', 1]], 'c'), presenceOf('abc')), []);
  assert.deepEqual(assigned(catalog, presenceOf('abcd', { leaving: 'c', absent: { d: 0 } })), []);
  assert.deepEqual(assigned(catalog, presenceOf('abc', { leaving: 'c' })), ['1 to ab']);
  assert.deepEqual(assigned(catalogWith([['ab', 1]]), presenceOf('abd')), ['1 to abd']);
  assert.deepEqual(assigned(catalogWith([['abc', 1]], 'd'), presenceOf('abcd', { leaving: 'c' })), [
    '1 to abd',
  ]);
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
  const presence = presenceOf('abcd', { absent: { c: 0 } });
  assert.deepEqual(placementActions(catalog, presence), []);
  assert.match(reportOn(catalog, presence).problems.join(), /Moves wait for c, which is absent/);
  const later = presenceOf('abcd', { absent: { c: 10 } });
  assert.deepEqual(assigned(catalog, later), ['1 to abd']);
  assert.match(reportOn(catalog, later).problems.join(), /No other node can take the copies of d/);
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

test('firstNodesFor() uses drained nodes rather than fewer, and avoids full and sick ones', () => {
  const nodes = (drains, presence) =>
    firstNodesFor(new Landscape(catalogWith([], drains), presence), newNeed(3, 50 * MIB)).join('');
  assert.equal(nodes('bc', presenceOf('abc')), 'abc');
  assert.equal(nodes('', presenceOf('abcde', { free: { a: 100 }, sick: 'c' })), 'bde');
  assert.equal(nodes('d', presenceOf('abcd', { free: { a: 100 } })), 'bcd');
});

test('checkPlacement() refuses fewer copies, and a node without room', () => {
  const landscape = new Landscape(catalogWith([], 'bc'), presenceOf('abcd', { free: { d: 80 } }));
  const check = (nodes, size) =>
    checkPlacement(landscape, 'Cannot', [{ need: newNeed(3, size * MIB), nodes: [...nodes] }]);
  assert.throws(() => check('ad', 0), /it needs 3 copies/);
  assert.throws(() => check('abd', 17), /no room on d. A copy needs 81 MiB/);
  assert.doesNotThrow(() => check('abd', 16));
});

test('a repair gives a node only what fits, and reports the rest', () => {
  const catalog = catalogWith([['abc', 6]]);
  const options = { absent: { c: 10 }, sizes: [25, 25] };
  assert.deepEqual(assigned(catalog, presenceOf('abcde', { ...options, free: { d: 20 } })), [
    '6 to abe',
  ]);
  const tight = presenceOf('abcd', { ...options, free: { d: 100 } });
  assert.deepEqual(assigned(catalog, tight), ['5 to abd']);
  const { stuck, problems } = reportOn(catalog, tight);
  assert.equal(stuck, 1);
  assert.match(problems.join(), /^d1: no room on d/);
});

test('a move keeps its target when its own copy has used up the room', () => {
  const catalog = catalogWith([['abd', 1, 'abc', { goal: ['a', 'b', 'd'] }]], 'c');
  const presence = presenceOf('abcde', { sizes: [25], free: { d: 70 } });
  assert.deepEqual(assigned(catalog, presence), ['1 to abe']);
  presence.received.set('d', new Map([[2, 20 * MIB]]));
  assert.deepEqual(assigned(catalog, presence), []);
});

test('a stuck move is reported, frees its place, and gets another target', () => {
  const move = { goal: ['a', 'b', 'd'], stuck: true, avoided: ['d'] };
  const catalog = catalogWith(
    [
      ['abd', 2, 'abc', move],
      ['abd', 1, 'abc'],
    ],
    'c',
  );
  assert.deepEqual(assigned(catalog, presenceOf('abcde')), ['2 to abe', '1 to abe']);
  const { stuck, problems } = reportOn(catalog, presenceOf('abcd'));
  assert.equal(stuck, 2);
  assert.match(problems.join(), /^d0, d1: the move to d makes no progress/);
  const beside = catalogWith(
    [
      ['abd', 2, 'abc', move],
      ['abe', 1, 'abc'],
    ],
    'c',
  );
  const presence = presenceOf('abcde', { sizes: [25, 25], free: { e: 70 } });
  assert.deepEqual(
    placementActions(beside, presence).map(({ id }) => id),
    [4],
  );
});

test('a repair spreads bytes over the nodes', () => {
  const presence = presenceOf('abcde', { absent: { c: 10 }, sizes: [40, 10, 10, 10, 10] });
  assert.deepEqual(assigned(catalogWith([['abc', 5]]), presence), ['1 to abd', '4 to abe']);
});

test('planRebalance() counts bytes, and fills no disk', () => {
  const catalog = catalogWith([
    ['abc', 4],
    ['def', 4],
  ]);
  const moved = (free) =>
    planRebalance(catalog, presenceOf('abcdef', { sizes: [100, 100, 100, 100], free }))
      .filter(({ from, team }) => from === 1 && team.nodes.includes('d'))
      .flatMap(({ ids }) => ids).length;
  assert.deepEqual([{}, { d: 400 }, { d: 300 }].map(moved), [2, 1, 0]);
});

test('planRebalance() fills a new node after repairs have made many teams', () => {
  const teams = ['abc', 'abd', 'abe', 'acd', 'bce', 'cde', 'ade'].map((nodes) => [nodes, 20]);
  const plan = planRebalance(catalogWith(teams), presenceOf('abcdef'));
  const { length } = plan.filter(({ team }) => team.nodes.includes('f')).flatMap(({ ids }) => ids);
  assert.ok(length >= 56 && length <= 70, `${length} of a fair share of 70`);
});
