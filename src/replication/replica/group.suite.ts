import assert from 'node:assert/strict';

import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { must } from '../../base/pure/assert.ts';
import { decodeText } from '../../base/pure/bytes.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import { PLAIN_ROLE } from '../raft/config.ts';
import type { SnapshotRequest, Write } from '../raft/effects.ts';
import type { Message } from '../raft/message.ts';
import { Raft } from '../raft/raft.ts';
import { PERSIST_DEFAULT, type PersistOptions } from './compaction.ts';
import { CountingMachine } from './machine.suite.ts';
import { Measures } from './measures.ts';
import type { ReplicaPort } from './options.ts';
import type { CommandOutcome, ReadOutcome } from './outcome.ts';
import type { Pending } from './proposals.ts';
import { Replica } from './replica.ts';

const ELECTION_MS = 1000;
const TICK_MS = 20;

/** Settings for the replicas of a `TestGroup`. */
export interface TestGroupOptions {
  readonly persist: PersistOptions;
  readonly compactBytes: number;
  readonly trailingBytes: number;
  readonly uncommittedBytesMax: number;
}

/** A Raft group for tests. Its replicas use an in-memory network and share a manual clock. */
export class TestGroup {
  readonly clock: ManualClock = new ManualClock();
  /** The disk that holds snapshots. */
  readonly disk: MemoryDisk = new MemoryDisk();
  readonly nodes: ReadonlyMap<NodeId, TestNode>;
  /** Messages for which this returns true are dropped. */
  loses: (message: Message) => boolean = () => false;

  constructor(ids: readonly NodeId[], options: Partial<TestGroupOptions> = {}) {
    const sizes = {
      compactBytes: 1e6,
      persist: PERSIST_DEFAULT,
      trailingBytes: 0,
      uncommittedBytesMax: 1e6,
      ...options,
    };
    this.nodes = new Map(ids.map((id) => [id, new TestNode(id, ids, { group: this, ...sizes })]));
  }

  node(id: NodeId): TestNode {
    return must(this.nodes.get(id), () => `There is no node ${id}`);
  }

  /** Elects `id` in a group that has no leader yet. */
  lead(id: NodeId): TestNode {
    const node = this.node(id);
    node.replica.raft.campaignSoon();
    this.until(() => node.replica.isReady);
    return node;
  }

  /** Isolates `id` and waits until another node is the leader. */
  replace(id: NodeId): TestNode {
    this.loses = ({ from, to }) => from === id || to === id;
    const others = [...this.nodes.values()].filter((node) => node !== this.node(id));
    this.until(() => others.some(({ replica }) => replica.isReady));
    return must(
      others.find(({ replica }) => replica.isReady),
      () => 'There is no leader',
    );
  }

  /** Stops dropping messages and waits until all nodes have the same state. */
  heal(): void {
    this.loses = () => false;
    const machines = [...this.nodes.values()].map(({ machine }) => machine);
    this.clock.advance(100);
    this.until(() => machines.every(({ applied }) => applied === machines[0]?.applied));
    for (const { digest, counts } of machines) {
      assert.deepEqual([digest, counts], [machines[0]?.digest, machines[0]?.counts]);
    }
  }

  /** Lets time pass until `condition` holds. */
  until(condition: () => boolean): void {
    for (let left = 500; !condition(); left--) {
      assert(left > 0, `timed out waiting for ${String(condition)}`);
      this.clock.advance(TICK_MS);
    }
  }

  deliver(message: Message): void {
    if (this.loses(message)) return;
    this.clock.defer(() => {
      this.node(message.to).replica.onMessage(message);
    });
  }
}

/** One replica with its state machine and the events it reported. */
export class TestNode {
  readonly machine: CountingMachine;
  readonly replica: Replica;
  readonly snapshotsNeeded: SnapshotRequest[] = [];
  /** How many times the replica has reported that its state is damaged. */
  damages = 0;
  readonly #clock: ManualClock;
  #isScheduled = false;

  constructor(
    id: NodeId,
    ids: readonly NodeId[],
    options: TestGroupOptions & { readonly group: TestGroup },
  ) {
    const { group, uncommittedBytesMax, ...sizes } = options;
    const { clock } = group;
    this.#clock = clock;
    this.machine = new CountingMachine(group.disk);
    const members = ids.map((name) => {
      return {
        id: name,
        incarnation: name,
        peerAddress: '',
        clientAddress: '',
        ...PLAIN_ROLE,
      };
    });
    const raft = new Raft(
      { id, group: 1, electionTimeoutMs: ELECTION_MS, uncommittedBytesMax },
      {
        hardState: { term: 1, vote: null },
        mark: { index: 0, term: 0, config: { ...EMPTY_CONFIG, voters: ids, members } },
        entries: [],
        commit: 0,
        applied: 0,
        recovering: false,
      },
      new Sfc32(1, id.charCodeAt(0)),
      0,
    );
    this.replica = new Replica({
      group: 1,
      core: raft,
      machine: this.machine,
      clock,
      measures: new Measures(),
      port: this.#port(group),
      electionTimeoutMs: ELECTION_MS,
      isWitness: false,
      ...sizes,
    });
    this.#tick();
  }

  /** Proposes a command. Returns an array to which the command's outcome is added later. */
  propose(run: Pending['run'], timeoutMs = 10_000): string[] {
    const outcomes: string[] = [];
    const deadline = this.#clock.now() + timeoutMs;
    this.replica.propose({ run, deadline, done: (outcome) => outcomes.push(describe(outcome)) });
    return outcomes;
  }

  /** Proposes a command that opens the transaction of `owner`, or continues it if it was opened. */
  proposeIn(owner: symbol, names: readonly string[]): string[] {
    const outcomes: string[] = [];
    const pending: Pending = {
      owner,
      run: this.machine.countSlowly(...names),
      deadline: this.#clock.now() + 10_000,
      done: (outcome) => outcomes.push(describe(outcome)),
    };
    if (owners.has(owner)) this.replica.resume(pending);
    else this.replica.propose(pending);
    owners.add(owner);
    return outcomes;
  }

  /** Increments the counter `name`. */
  count(name: string, timeoutMs?: number): string[] {
    return this.propose(this.machine.count(name), timeoutMs);
  }

  /** Starts a linearizable read. Returns an array to which the result is added later. */
  read(timeoutMs = 10_000): (ReadOutcome['kind'] | CountingMachine['counts'])[] {
    const seen: (ReadOutcome['kind'] | CountingMachine['counts'])[] = [];
    this.replica.read(this.#clock.now() + timeoutMs, ({ kind }) => {
      seen.push(kind === 'ready' ? this.machine.counts : kind);
    });
    return seen;
  }

  #port(group: TestGroup): ReplicaPort {
    return {
      send: (message) => {
        if ('term' in message) group.deliver(message);
      },
      append: (_group: number, _write: Write, done) => {
        this.#clock.defer(done);
      },
      schedule: () => {
        if (this.#isScheduled) return;
        this.#isScheduled = true;
        this.#clock.defer(() => {
          this.#isScheduled = false;
          this.replica.drain();
        });
      },
      // Stop on a fatal error, as a real node does.
      fatal: () => {
        this.replica.close();
      },
      onLeadership: () => {},
      onConfig: () => {},
      onRecovering: () => {},
      onSnapshotNeeded: (request) => this.snapshotsNeeded.push(request),
      onDamaged: () => this.damages++,
      onProtocolError: (from, reason) => assert.fail(`${from}: ${reason}`),
    };
  }

  #tick(): void {
    this.replica.tick(this.#clock.now());
    this.replica.drain();
    this.#clock.after(TICK_MS, () => {
      this.#tick();
    });
  }
}

const owners = new Set<symbol>();

/** Formats an outcome as short text, including the result if it was applied. */
export function describe(outcome: CommandOutcome): string {
  switch (outcome.kind) {
    case 'applied':
      return `applied ${decodeText(outcome.result)}`;
    case 'refused':
      return `refused ${outcome.reason}`;
    default:
      return outcome.kind;
  }
}
