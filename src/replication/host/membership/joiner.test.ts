import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import type { Hello } from '../../peer/transport.ts';
import { memberOf } from '../../raft/testing/cluster.suite.ts';
import { planJoin } from './founding.ts';
import { encodeJoinAnswer } from './join.ts';
import { Joiner, type JoinerPort } from './joiner.ts';

function hello(id: string, cluster: string | null = null, founders = ''): Hello {
  return { ...memberOf(id), cluster, version: '0.1.0', entryFormat: 1, founders, recovering: [] };
}

type AskDone = Parameters<JoinerPort['askToJoin']>[3];

function setup(self: string, options: { join: string[]; expect: number }) {
  const clock = new ManualClock();
  const peers: Hello[] = [];
  const events: string[] = [];
  const warnings: string[] = [];
  const asked: { to: string; done: AskDone }[] = [];
  const joiner = new Joiner({
    scope: new Scope({ clock, logger: silentLogger }),
    self: memberOf(self),
    joinAs: null,
    timeoutMs: null,
    plan: planJoin({ self: `${self}:1`, ...options }),
    clock,
    logger: {
      ...silentLogger,
      warn: (_text, fields) => void warnings.push(JSON.stringify(fields)),
    },
    port: {
      connected: () => peers,
      askToJoin: (to, _body, _timeoutMs, done) => {
        asked.push({ to, done });
      },
      bootstrap: (members) => {
        events.push(`bootstrap ${members.map(({ id }) => id).join(',')}`);
      },
      adopt: (cluster, members) => {
        events.push(`adopt ${cluster} ${members.map(({ id }) => id).join(',')}`);
      },
      refused: (reason) => {
        events.push(`refused ${reason}`);
      },
    },
  });
  joiner.start();
  return { clock, peers, events, asked, warnings };
}

const ABC = 'a:1,b:1,c:1';

/** Returns the handshake of a node that wants to create a cluster of `a`, `b` and `c`. */
function founder(id: string): Hello {
  return hello(id, null, ABC);
}

test('Joiner creates a single-node cluster when no other nodes are configured', () => {
  assert.deepEqual(setup('a', { join: [], expect: 0 }).events, ['bootstrap a']);
});

test('only the node with the lowest id bootstraps, once all initial members are connected', () => {
  const low = setup('a', { join: ['b:1', 'c:1'], expect: 3 });
  const high = setup('b', { join: ['a:1', 'c:1'], expect: 3 });
  low.peers.push(founder('c'));
  high.peers.push(founder('a'), founder('c'));
  low.clock.advance(500);
  high.clock.advance(500);
  assert.deepEqual([low.events, high.events], [[], []]);
  low.peers.push(founder('b'));
  low.clock.advance(500);
  assert.deepEqual(low.events, ['bootstrap a,b,c']);
});

test('Joiner names an initial member that only wants to join', () => {
  const { clock, peers, warnings } = setup('a', { join: ['b:1', 'c:1'], expect: 3 });
  peers.push(hello('b'), founder('c'), hello('d'));
  clock.advance(11_000);
  assert.match(warnings.join(), /Give b the same --join and --bootstrap-expect/);
});

test('Joiner never bootstraps when it sees a cluster that exists already', () => {
  const late = setup('a', { join: ['b:1'], expect: 2 });
  late.peers.push(hello('b', 'c1'));
  late.clock.advance(1000);
  assert.deepEqual(late.events, []);
  late.asked[0]?.done({
    body: encodeJoinAnswer({ cluster: 'c1', members: [memberOf('a'), memberOf('b')] }),
  });
  assert.deepEqual(late.events, ['adopt c1 a,b']);
});

test('Joiner enters a cluster that a member is leaving', () => {
  const { clock, peers, events, asked } = setup('z', { join: ['b:1'], expect: 0 });
  peers.push(hello('b', 'c1'));
  clock.advance(200);
  const members = [{ ...memberOf('a'), role: 'leaving' as const }, memberOf('b'), memberOf('z')];
  asked[0]?.done({ body: encodeJoinAnswer({ cluster: 'c1', members }) });
  assert.deepEqual(events, ['adopt c1 a,b,z']);
});

test('Joiner reports an answer that it cannot read', () => {
  const { clock, peers, warnings, asked } = setup('z', { join: ['b:1'], expect: 0 });
  peers.push(hello('b', 'c1'));
  clock.advance(200);
  asked[0]?.done({ body: Uint8Array.of(1) });
  clock.advance(11_000);
  assert.match(warnings.join(), /malformed/);
});

test('Joiner retries after a temporary error and stops after a permanent one', () => {
  const { clock, peers, events, asked } = setup('z', { join: ['b:1'], expect: 0 });
  peers.push(hello('b', 'c1'));
  clock.advance(200);
  asked[0]?.done({ error: 'no-leader: nobody leads' });
  clock.advance(200);
  assert.equal(asked.length, 2);
  asked[1]?.done({ error: 'wrong-incarnation: re-created' });
  clock.advance(1000);
  assert.deepEqual(events, ['refused wrong-incarnation: re-created']);
  assert.equal(asked.length, 2);
});

test('Joiner does not count peers whose list of initial members is different or empty', () => {
  const { clock, peers, events } = setup('b', { join: ['a:1', 'b:1', 'c:1'], expect: 3 });
  peers.push(founder('c'), hello('a'), hello('d', null, 'b:1,c:1,d:1'));
  clock.advance(1000);
  assert.deepEqual(events, []);
  peers.push(hello('0', null, 'a:1,b:1'));
  clock.advance(1000);
  assert.deepEqual(events, []);
  peers[1] = founder('x');
  clock.advance(1000);
  assert.deepEqual(
    events,
    ['bootstrap b,c,x'],
    'initial members are matched by address, not by id',
  );
});

test('Joiner waits while two connected initial members have the same address', () => {
  const { clock, peers, events } = setup('a', { join: ['a:1', 'b:1', 'c:1'], expect: 3 });
  peers.push(founder('b'), { ...founder('c'), peerAddress: 'b:1' });
  clock.advance(1000);
  peers.push(founder('d'));
  clock.advance(1000);
  assert.deepEqual(events, []);
});
