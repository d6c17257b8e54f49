import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { must } from '../../base/pure/assert.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { below } from '../../base/pure/prng.ts';
import {
  ManualClock,
  MemoryDisk,
  MemoryNetwork,
  newKey,
  QuorliteError,
  RaftNode,
  Sfc32,
  type StateMachine,
} from './index.ts';

const SEEDS = Number(process.env['QUORLITE_RAFT_SEEDS'] ?? 2);
const FOUNDERS = ['a:1', 'b:1', 'c:1'];

/** A state machine that appends each command to a list and returns the command's position. */
class List implements StateMachine {
  items: string[] = [];

  apply(command: Uint8Array): Uint8Array {
    const position = this.items.push(decodeText(command)) - 1;
    if (this.items[position] === 'throw') throw new Error('a bug');
    return encodeText(String(position));
  }

  snapshot(): Uint8Array {
    return encodeText(JSON.stringify(this.items));
  }

  restore(snapshot: Uint8Array): void {
    this.items = JSON.parse(decodeText(snapshot)) as string[];
  }
}

interface TestMember {
  readonly node: RaftNode;
  readonly machine: List;
  readonly disk: MemoryDisk;
}

/** A cluster of three nodes with a simulated network, disks and clock. */
class Cluster {
  readonly clock = new ManualClock();
  readonly network = new MemoryNetwork({
    clock: this.clock,
    schedule: (deliver) => this.clock.after(2, deliver),
  });
  readonly members = new Map<string, TestMember>();
  readonly random: Sfc32;

  constructor(seed: number) {
    this.random = new Sfc32(seed, 0);
  }

  async run(scenario: () => Promise<void>): Promise<void> {
    const ended = (async () => {
      for (const address of FOUNDERS) await this.open(address);
      for (const { node } of this.members.values()) await node.read();
      await scenario();
    })();
    while (await Promise.race([ended.then(() => false), setImmediate(true)])) this.clock.advance(4);
  }

  async open(address: string): Promise<void> {
    const { clock, random, network } = this;
    const disk =
      this.members.get(address)?.disk ?? new MemoryDisk({ later: (run) => clock.defer(run) });
    const machine = new List();
    const node = await RaftNode.open({
      machine,
      address,
      directory: '/data',
      founders: FOUNDERS,
      electionTimeoutMs: 100,
      compactBytes: 4096,
      ports: { clock, random, disk, transport: ({ hello }) => network.transport(hello) },
    });
    this.members.set(address, { node, machine, disk });
  }

  any(): TestMember {
    return must(
      [...this.members.values()][below(this.random, 3)],
      () => 'The cluster has fewer than three nodes',
    );
  }

  pass(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.clock.after(ms, resolve);
    });
  }

  /** Isolates a node for a while, and sometimes cuts its power. */
  async fault(): Promise<void> {
    const { node, disk } = this.any();
    this.network.partition(FOUNDERS.filter((id) => id !== node.id));
    if (below(this.random, 2) === 0) {
      disk.fault = () => 'killed';
      await node.close();
      disk.crash(() => below(this.random, 2) === 0);
      disk.fault = null;
      await this.open(node.id);
    }
    await this.pass(below(this.random, 400));
    this.network.heal();
    await this.pass(300);
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`RaftNode is linearizable under partitions and power cuts, seed ${seed}`, async () => {
    const cluster = new Cluster(seed);
    const positions = new Map<string, number>();
    const progress = { faults: 0, length: 0, items: 0 };
    const operate = async (hasKey: boolean): Promise<void> => {
      const { node, machine } = cluster.any();
      const { length } = progress;
      if (below(cluster.random, 3) === 0) {
        await node.read({ timeoutMs: 100 });
        assert(machine.items.length >= length, 'A read was stale');
        progress.length = Math.max(progress.length, machine.items.length);
        return;
      }
      const item = String(progress.items++);
      const options = { timeoutMs: 300, key: hasKey ? newKey(cluster.clock.calendar()) : '' };
      const result = await node.propose(encodeText(item), options).catch((error: unknown) => {
        if ((error as QuorliteError).code !== 'unknown-outcome') positions.set(item, -1);
        throw error;
      });
      const position = Number(decodeText(result));
      assert(position >= length, 'A write took effect before it was proposed');
      positions.set(item, position);
      progress.length = Math.max(progress.length, position + 1);
    };
    const client = async (hasKey: boolean): Promise<void> => {
      while (progress.faults < 8) {
        await operate(hasKey).catch((error: unknown) => {
          if (!(error instanceof QuorliteError)) throw error;
        });
        await cluster.pass(1);
      }
    };
    const faults = async (): Promise<void> => {
      for (; progress.faults < 8; progress.faults++) await cluster.fault();
    };
    await cluster.run(async () => {
      await Promise.all([faults(), ...[true, true, true, false, false].map(client)]);
      for (const { node } of cluster.members.values()) await node.read();
    });
    const { items } = cluster.any().machine;
    assert(items.length > 100, `${items.length}`);
    assert.equal(new Set(items).size, items.length, 'A command was applied twice');
    for (const [item, position] of positions) assert.equal(items.indexOf(item), position);
    for (const { machine } of cluster.members.values()) assert.deepEqual(machine.items, items);
  });
}

test('RaftNode stops when its state machine throws, and does not persist the state', async () => {
  const options = { directory: '/data', ports: { disk: new MemoryDisk() } };
  await using node = await RaftNode.open({ ...options, machine: new List() });
  await assert.rejects(node.propose(new Uint8Array(2 ** 23 + 1)), { code: 'too-large' });
  for (const key of ['mine', newKey(Date.now() + 3_600_000)]) {
    await assert.rejects(node.propose(encodeText('x'), { key }), { code: 'invalid-request' });
  }
  await assert.rejects(node.propose(encodeText('throw')), { code: 'unknown-outcome' });
  await node.compact();
  assert.equal((await node.stopped)?.message, 'a bug');
  await assert.rejects(node.read(), { code: 'stopping' });

  const machine = new List();
  machine.apply = () => Uint8Array.of(machine.items.push('corrected'));
  await using again = await RaftNode.open({ ...options, machine });
  await again.read();
  assert.deepEqual(machine.items, ['corrected']);
});
