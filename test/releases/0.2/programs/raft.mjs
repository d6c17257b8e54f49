// quorlite/raft: a state machine on three nodes in memory, and the protocol alone.

import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';

import * as raft from 'quorlite/raft';

const encode = (value) => Buffer.from(JSON.stringify(value));
const decode = (bytes) => JSON.parse(Buffer.from(bytes));

class Counter {
  count = 0;
  apply(command, { timeMs, seed }) {
    assert.deepEqual([typeof timeMs, seed.length], ['number', 16]);
    this.count += decode(command);
    return encode(this.count);
  }
  snapshot() {
    return encode(this.count);
  }
  restore(snapshot) {
    this.count = decode(snapshot);
  }
}

const clock = new raft.ManualClock();
const network = new raft.MemoryNetwork({ clock });

/** Advances the clock until a promise has settled. */
async function run(promise) {
  const pending = Symbol();
  while ((await Promise.race([promise, setImmediate(pending)])) === pending) clock.advance(10);
  return promise;
}

const founders = ['a:1', 'b:1', 'c:1'];
const machines = founders.map(() => new Counter());
const opening = founders.map((address, i) => {
  const disk = new raft.MemoryDisk({ later: (done) => clock.defer(done) });
  const transport = ({ hello }) => network.transport(hello);
  const ports = { clock, disk, transport, random: new raft.Sfc32(1, i) };
  return raft.RaftNode.open({ machine: machines[i], directory: '/data', address, founders, ports });
});
const [a, b, c] = await run(Promise.all(opening));
await run(Promise.all([a.read(), b.read(), c.read()]));
network.partition([a.id], [b.id, c.id]);
await assert.rejects(run(a.read()), { code: 'no-leader' });
assert.equal(decode(await run(b.propose(encode(7)))), 7);
network.heal();
await run(a.read());
assert.deepEqual([machines[0].count, a.members.length], [7, 3]);
for (const node of [a, b, c]) await run(node.close());

// One node on the real disk: a command with a key is applied once, also after a restart.
const key = raft.newKey();
for (const _ of ['first start', 'restart']) {
  const node = await raft.RaftNode.open({ machine: new Counter(), directory: 'data' });
  assert.equal(decode(await node.propose(encode(5), { key, timeoutMs: 60_000 })), 5);
  await node.compact();
  await node.close();
  assert.equal(await node.stopped, null);
}

const voters = ['x', 'y', 'z'];
const details = { peerAddress: '', clientAddress: '', role: 'voter', zone: '' };
const members = voters.map((id) => ({ id, incarnation: id, ...details }));
const restored = {
  hardState: { term: 1, vote: null },
  mark: { index: 1, term: 1, config: { ...raft.EMPTY_CONFIG, voters, members } },
  entries: [],
  commit: 1,
  applied: 1,
  recovering: false,
};
const cores = new Map(
  voters.map((id, i) => [id, new raft.Raft({ id, group: 0 }, restored, new raft.Sfc32(2, i), 0)]),
);
const seen = [];
for (let now = 0; now < 6000; now += 10) {
  for (const [id, core] of cores) {
    core.tick(now);
    if (now === 5000 && core.role === 'leader') core.propose([encode('hello')]);
    const effects = core.takeEffects();
    if (effects === null) continue;
    const { sendNow, write, sendAfter, apply } = effects;
    for (const message of sendNow) cores.get(message.to).step(message, now);
    if (write !== null) core.ioDone(write.ticket);
    for (const { message } of sendAfter) cores.get(message.to).step(message, now);
    if (apply === null) continue;
    for (const { kind, data } of core.entries(apply.after, apply.through)) {
      if (kind === 'normal') seen.push(`${id}: ${decode(data)}`);
    }
    core.applied(apply.through);
  }
}
assert.deepEqual(seen.sort(), ['x: hello', 'y: hello', 'z: hello']);
