import assert from 'node:assert/strict';
import { test } from 'node:test';

import { TcpTransport } from '../../peer/tcp.ts';
import { Stage, helloOf, join, loopbackArena, realClock } from '../../peer/transport.suite.ts';
import { Measures } from '../../replica/measures.ts';
import { Contacts } from './contacts.ts';
import { EMPTY_JOIN_PLAN } from './founding.ts';

const QUICK_RETRY = { limits: { refusedBackoffMsMin: 20 } };

// Two nodes have four sockets, and each has a handshake.
for (const handshake of [1, 2, 3, 4])
  for (const changer of ['a', 'b'])
    test(`greetAgain() of ${changer} reaches a peer during handshake ${handshake}`, async () => {
      await using stage = new Stage(loopbackArena((given) => new TcpTransport(given), QUICK_RETRY));
      const nodes = [await stage.start('a'), await stage.start('b')];
      const [node, peer] = changer === 'a' ? nodes : nodes.toReversed();
      const contacts = new Contacts(
        { clock: realClock, transport: node.transport },
        { self: node.id, plan: EMPTY_JOIN_PLAN, measures: new Measures() },
      );
      const hello = { ...helloOf(node.id, node.address), founders: 'a,b' };
      let handshakes = 0;
      node.whenConnected = (connected) => contacts.onConnected(connected);
      node.admitting = () => {
        if (++handshakes === handshake) queueMicrotask(() => contacts.greetAgain(hello));
        return null;
      };
      join(...nodes);
      const foundersHeard = () => peer.transport.connected()[0]?.founders;
      await peer.until(() => foundersHeard() === 'a,b', 'the new founders');
      assert.equal(foundersHeard(), 'a,b');
    });

/** Returns contacts that have just changed their handshake, and the peers that they disconnect. */
function greetedContacts() {
  const disconnected = [];
  const transport = {
    setHello: () => {},
    connected: () => [{ id: 'b' }],
    disconnect: (id) => disconnected.push(id),
  };
  const options = { self: 'a', plan: EMPTY_JOIN_PLAN, measures: new Measures() };
  const contacts = new Contacts({ clock: realClock, transport }, options);
  contacts.greetAgain(helloOf('a', 'a:1'));
  return { contacts, disconnected };
}

test('after greetAgain(), each peer has to reconnect only once', () => {
  const { contacts, disconnected } = greetedContacts();
  for (const id of ['b', 'c', 'b', 'c']) contacts.onConnected(helloOf(id, `${id}:1`));
  assert.deepEqual(disconnected, ['b', 'c']);
});

test('once a leader is known, a new connection stays', () => {
  const { contacts, disconnected } = greetedContacts();
  contacts.onLeader();
  contacts.onConnected(helloOf('c', 'c:1'));
  assert.deepEqual(disconnected, ['b']);
});
