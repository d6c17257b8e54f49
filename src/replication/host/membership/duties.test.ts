import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemberRole } from '../../../base/pure/role.ts';
import { changeConfig, leaveJoint } from '../../raft/config-change.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Config, Member } from '../../raft/config.ts';
import { isJoint } from '../../raft/quorum.ts';
import { awaitsSuccessor, hasPendingChanges, nextSteps } from './duties.ts';

/** The role and zone of each test node, by node id. */
const ROLES: Readonly<Record<string, readonly [role: MemberRole, zone: string]>> = {
  a: ['voter', 'x'],
  b: ['voter', 'y'],
  c: ['voter', 'z'],
  s: ['standby', 'x'],
  t: ['standby', 'z'],
  r: ['replica', 'z'],
  w: ['witness', ''],
  l: ['leaving', 'y'],
};

function configOf(voters: string, learners: string): Config {
  const members: readonly Member[] = Array.from(voters + learners, (id) => {
    const [role, zone] = ROLES[id] ?? ['voter', ''];
    return { id, incarnation: id, peerAddress: '', clientAddress: '', role, zone };
  });
  return { ...EMPTY_CONFIG, voters: Array.from(voters), learners: Array.from(learners), members };
}

/** Applies automatic membership changes until none is due, and returns the voters' ids. */
function settle(config: Config, { lost = '', current = '', free = '' }): string {
  for (let left = 10; left > 0; left--) {
    const steps = nextSteps(config, {
      isCurrent: (id) => current.includes(id),
      isLost: (id) => lost.includes(id),
      isFree: (id) => free.includes(id),
    });
    if (steps.length === 0) return config.voters.slice().sort().join('');
    const changed = changeConfig(config, { steps });
    assert.ok(changed.ok);
    config = isJoint(changed.config) ? leaveJoint(changed.config) : changed.config;
  }
  return assert.fail('the membership changes do not converge');
}

test('nodes with the voter role are promoted once they catch up; other nodes are not', () => {
  const config = configOf('a', 'bcr');
  assert.equal(settle(config, { current: 'br' }), 'ab');
  assert.equal(settle(config, { current: 'bcr' }), 'abc');
});

test('a witness is promoted, and replaced by a standby, like any other voter', () => {
  assert.equal(settle(configOf('ab', 'w'), { current: 'w' }), 'abw');
  assert.equal(settle(configOf('abw', 's'), { lost: 'w', current: 's' }), 'abs');
  assert.equal(settle(configOf('abs', 'w'), { current: 'sw' }), 'abw');
});

test('a standby replaces a lost voter until the voter returns', () => {
  const config = configOf('abc', 'str');
  assert.equal(
    settle(config, { lost: 'c', current: 'str' }),
    'abt',
    'standby t is in the same zone as the lost voter',
  );
  assert.equal(settle(config, { lost: 'c', current: 's' }), 'abs');
  assert.equal(settle(config, { lost: 'bc', current: 'st' }), 'ast');
  assert.equal(settle(config, { lost: 'c', current: 'r' }), 'abc');
  assert.equal(settle(configOf('abt', 'csr'), { current: 'csr' }), 'abc');
  assert.equal(settle(configOf('abt', 'csr'), { lost: 't', current: 's' }), 'abs');
});

test('a standby votes while the number of regular voters is even', () => {
  assert.equal(settle(configOf('ab', 's'), { current: 's' }), 'abs');
  assert.equal(settle(configOf('abs', 'c'), { current: 'c' }), 'abc');
  assert.equal(
    settle(configOf('a', 's'), { current: 's' }),
    'a',
    'two voters tolerate no more failures than one',
  );
});

test('a voter whose role changes to replica is demoted, unless it is the last voter', () => {
  assert.equal(settle(configOf('abr', ''), {}), 'ab');
  assert.equal(settle(configOf('r', ''), {}), 'r');
  assert.equal(settle(configOf('r', 's'), { current: 's' }), 's');
});

test('a leaving node keeps its vote until it is removed or a standby replaces it', () => {
  assert.equal(settle(configOf('acl', ''), {}), 'acl');
  assert.equal(settle(configOf('acl', 's'), { current: 's' }), 'acs');
  assert.equal(settle(configOf('acl', 's'), { current: 's', free: 'l' }), 'acs');
  assert.equal(settle(configOf('acl', ''), { free: 'l' }), 'ac');
  assert.equal(settle(configOf('l', 's'), { current: 's', free: 'l' }), 's');
  assert.equal(settle(configOf('a', 'l'), { free: 'l' }), 'a');
});

test('a leader polls only configurations that may need an automatic change', () => {
  const cases = {
    abc: false,
    'abc r': false,
    'ab c': true,
    'ab w': true,
    abw: false,
    'abc s': true,
    abr: true,
    'a l': true,
  };
  for (const [who, care] of Object.entries(cases)) {
    const [voters = '', learners = ''] = who.split(' ');
    assert.equal(hasPendingChanges(configOf(voters, learners)), care, who);
  }
});

test('a standby that is not needed is not timed, and so never reported as slow', () => {
  const isCurrent = () => assert.fail('the standby was timed');
  const view = { isCurrent, isLost: () => false, isFree: () => false };
  assert.deepEqual(nextSteps(configOf('abc', 's'), view), []);
});

test('a voter of a small group leaves only when its successor can vote', () => {
  const waits = (config: Config, wanted: string, { lost = '', current = '' } = {}): boolean =>
    awaitsSuccessor(config, 'c', configOf(wanted, '').members, {
      isCurrent: (id) => current.includes(id),
      isLost: (id) => lost.includes(id),
    });
  const three = configOf('abc', '');
  assert.equal(waits(three, 'abd'), true, 'the successor has not joined');
  assert.equal(waits(configOf('abc', 'd'), 'abd', { current: 'd' }), true, 'it has no vote');
  assert.equal(waits(configOf('abcd', 'e'), 'abde'), false, 'three voters remain');
  assert.equal(waits(configOf('abc', 's'), 'abs'), true, 'the standby lags');
  assert.equal(waits(configOf('abc', 's'), 'abs', { current: 's' }), false, 'it takes the vote');
  assert.equal(waits(three, 'abr'), false, 'no node could follow');
  assert.equal(waits(three, 'abd', { lost: 'd' }), false, 'the successor is lost');
  assert.equal(waits(three, 'abd', { lost: 'c' }), false, 'the voter is lost');
  assert.equal(waits(three, 'abcd'), false, 'a new node needs its id');
  assert.equal(waits(configOf('ab', 'c'), 'abd'), false, 'it is no voter');
});
