import assert from 'node:assert/strict';
import { test } from 'node:test';

import { changeConfig, leaveJoint } from '../../raft/config-change.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import { fewVotersSteps } from './few-voters.ts';
import { isAtTeam, nextTeamStep } from './team-steps.ts';

const member = (id, zone = '') => ({
  id,
  incarnation: id,
  peerAddress: id,
  clientAddress: id,
  role: 'voter',
  zone,
});
const CLUSTER = 'abcdefghi'.split('').map((id) => member(id));
const configOf = (ids) => ({
  ...EMPTY_CONFIG,
  voters: [...ids],
  members: [...ids].map((id) => member(id)),
});

function after(config, steps) {
  const outcome = changeConfig(config, { steps });
  assert.ok(outcome.ok, outcome.text);
  return leaveJoint(outcome.config);
}

/** Takes all steps, and returns the voters after each change of them. */
function votersOnTheWay(from, to, absent = '') {
  const isPresent = (id) => !absent.includes(id);
  const view = {
    leader: 'a',
    team: [...to],
    cluster: CLUSTER,
    isPresent,
    isCurrent: isPresent,
    mayLead: isPresent,
  };
  const seen = [from];
  let config = configOf(from);
  for (let step = nextTeamStep(config, view); step !== null; step = nextTeamStep(config, view)) {
    if (step.kind === 'transfer') view.leader = step.to;
    else config = after(config, step.steps);
    assert.ok(config.voters.includes(view.leader), 'the leader keeps its vote');
    if (config.voters.toSorted((a, b) => a.localeCompare(b)).join('') !== seen.at(-1))
      seen.push(config.voters.toSorted((a, b) => a.localeCompare(b)).join(''));
  }
  return isAtTeam(config, view.team) ? seen : [...seen, 'waits'];
}

for (const [from, to, absent, expected] of [
  ['abc', 'abd', '', ['abc', 'abd']],
  ['abc', 'abd', 'c', ['abc', 'abd']],
  ['abc', 'ade', 'c', ['abc', 'abd', 'ade']],
  ['abc', 'def', '', ['abc', 'acd', 'ade', 'def']],
  ['abc', 'abd', 'd', ['abc', 'waits']],
  ['abcde', 'cde', '', ['abcde', 'acde', 'cde']],
  ['abcde', 'abc', 'c', ['abcde', 'waits']],
  ['abc', 'abcde', '', ['abc', 'abcd', 'abcde']],
  ['a', 'b', '', ['a', 'ab', 'b']],
] as const)
  test(`nextTeamStep() takes ${from} to ${to} while "${absent}" is absent`, () => {
    assert.deepEqual(votersOnTheWay(from, to, absent), expected);
  });

test('nextTeamStep() passes over a successor with a sick disk', () => {
  const all = { cluster: CLUSTER, isPresent: () => true, isCurrent: () => true };
  const view = { ...all, leader: 'a', team: ['b', 'c', 'd'], mayLead: (id) => id !== 'b' };
  assert.deepEqual(nextTeamStep(configOf('abcd'), view), { kind: 'transfer', to: 'c' });
});

test('fewVotersSteps() keeps five voters over the zones while nodes are lost in turn', () => {
  const members = CLUSTER.map(({ id }, at) => member(id, `z${Math.floor(at / 3)}`));
  const lost = new Set();
  const isPresent = (id) => !lost.has(id);
  const view = {
    leader: 'a',
    votersMax: 5,
    isPresent,
    isCurrent: isPresent,
    isLost: (id) => lost.has(id),
  };
  let config = { ...configOf('abcdefghi'), members };
  const settle = () => {
    for (
      let steps = fewVotersSteps(config, view);
      steps.length > 0;
      steps = fewVotersSteps(config, view)
    )
      config = after(config, steps);
  };
  settle();
  const zones = Map.groupBy(config.voters, (id) => members.find((one) => one.id === id).zone);
  assert.deepEqual(
    [...zones.values()].map(({ length }) => length).sort((a, b) => a - b),
    [1, 2, 2],
  );
  for (let count = 0; count < 4; count++) {
    lost.add(config.voters.find((id) => id !== 'a'));
    settle();
    assert.equal(config.voters.length, 5);
    assert.ok(config.voters.every(isPresent));
  }
});
