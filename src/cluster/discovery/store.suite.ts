import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Address } from '../../base/pure/ids.ts';
import type { DiscoveredNode, Discovery } from './discovery.ts';

const { signal } = new AbortController();

/** Creates a node record for tests. */
export function nodeOf(id: string, incarnation: string = `${id}-1`): DiscoveredNode {
  const [peerAddress, clientUrl] = [`${id}.example:4002`, `http://${id}.example:4001`];
  return { id, incarnation, peerAddress, clientUrl };
}

/** The peer address of the local node in `testStore`. */
export const SELF: Address = nodeOf('a').peerAddress;

/**
 * Declares the tests for node discovery through a key-value store such as etcd or Consul. `open`
 * returns the implementation to test, for the cluster named `key`.
 */
export function testStore(open: (key: string) => Discovery): void {
  test('find() returns no addresses before a cluster exists', async () => {
    assert.deepEqual(await open('none').find(signal), { addresses: [], hasSelf: false });
  });

  test('claim() succeeds for exactly one of many nodes, even when repeated', async () => {
    const nodes = Array.from({ length: 8 }, (_, at) => nodeOf(`n${at}`));
    const ask = () => Promise.all(nodes.map((node) => open('many').claim(node, signal)));
    const first = await ask();
    assert.equal(first.filter((isFounder) => isFounder).length, 1);
    assert.deepEqual(await ask(), first);
    const founder = nodes[first.indexOf(true)];
    const { addresses } = await open('many').find(signal);
    assert.deepEqual(addresses, [founder?.peerAddress]);
  });

  test('claim() throws for a leader that lost its data, until another node leads', async () => {
    const discovery = open('lost/data');
    assert.equal(await discovery.claim(nodeOf('a'), signal), true);
    const replaced = nodeOf('a', 'a-2');
    await assert.rejects(discovery.claim(replaced, signal), {
      code: 'wrong-incarnation',
      message: /remove the key$/,
    });
    // Changing the node's id does not help. The node still has the address that is registered for
    // the leader, so `claim()` still throws.
    const renamed = { ...replaced, id: 'other' };
    await assert.rejects(discovery.claim(renamed, signal), { code: 'wrong-incarnation' });
    await discovery.report(nodeOf('b'), signal);
    assert.equal(await discovery.claim(replaced, signal), false);
  });

  test('report() records the leader, even if claim() was never called', async () => {
    const discovery = open('reported');
    for (const id of ['a', 'b', 'b', 'a']) {
      await discovery.report(nodeOf(id), signal);
      const found = { addresses: [`${id}.example:4002`], hasSelf: id === 'a' };
      assert.deepEqual(await open('reported').find(signal), found);
    }
    assert.equal(await discovery.claim(nodeOf('c'), signal), false);
  });

  test('status() returns the leader and the rqlite status fields', async () => {
    const discovery = open('shown');
    const { mode } = discovery;
    assert.equal(discovery.status()['last_contact'], undefined);
    await discovery.report(nodeOf('a'), signal);
    const { last_contact: contact, key, ...status } = discovery.status();
    assert.ok(Math.abs(Date.parse(String(contact)) - Date.now()) < 60_000);
    assert.match(String(key), /^\/?shown\/leader$/);
    const addresses = { addr: 'a.example:4002', api_addr: 'http://a.example:4001' };
    assert.deepEqual(status, { mode, leader: { id: 'a', incarnation: 'a-1', ...addresses } });
  });

  test('an aborted request rejects with the reason of its signal', async () => {
    const reason = new Error('enough');
    await assert.rejects(open('aborted').find(AbortSignal.abort(reason)), reason);
  });
}
