import type { NodeId } from '../../src/base/pure/ids.ts';
import { isWitness } from '../../src/replication/host/node-ports.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import type { Lifetime } from '../common/lifetime.ts';
import type { ClientPort } from './client-port.ts';
import type { SimulatedGroup } from './group.ts';
import type { SimulatedMachine } from './machine-kind.ts';
import { LogMirror } from './mirror.ts';
import type { SimulatedNode } from './node.ts';
import type { WatchedNode } from './watch.ts';

/** The state of one node for one replication group. */
export class Participant {
  readonly node: SimulatedNode;
  readonly group: SimulatedGroup;
  /** What the simulator's invariant checks know about this node. It survives process restarts. */
  readonly watched: WatchedNode;
  machine: SimulatedMachine | null = null;
  /** Null until the process has joined the group, and while the group is unloaded from memory. */
  replica: Replica | null = null;
  /** The client interface; null while the node cannot serve the group. */
  client: ClientPort | null = null;
  /**
   * A function that prevents the group from being unloaded from memory when idle. Null until the
   * process has joined the group.
   */
  stayAwake: (() => void) | null = null;

  constructor(node: SimulatedNode, group: SimulatedGroup) {
    this.node = node;
    this.group = group;
    this.watched = {
      number: node.number,
      id: node.id,
      submitted: new LogMirror(),
      durable: new LogMirror(),
      pending: [],
      core: null,
      applied: 0,
      lifetime: 0,
      tainted: false,
      hasCorruptPage: false,
      damaged: false,
      replaced: 0,
      pendingRequests: 0,
    };
  }

  /** Whether the node stores the group's log but has no state machine. */
  get isWitness(): boolean {
    return isWitness(this.node, this.group.id);
  }

  get id(): NodeId {
    return this.node.id;
  }

  get number(): number {
    return this.node.number;
  }

  get lifetime(): Lifetime | null {
    return this.node.lifetime;
  }

  /** Whether this node currently considers its read lease valid. */
  holdsLease(): boolean {
    const now = this.node.now();
    if (this.replica === null || now === null) return false;
    const { core } = this.replica;
    return core.protocol === 'raft' ? core.leaseValid(now) : core.isReadable(now);
  }

  /** Called when a new process starts. */
  begin(lifetime: Lifetime): void {
    this.watched.lifetime = lifetime.serial;
    this.watched.damaged = false;
  }

  /** Called when the process ends. */
  end(): void {
    this.machine = null;
    this.replica = null;
    this.client = null;
    this.stayAwake = null;
    this.watched.core = null;
  }

  /** Called when the process unloads the idle group. */
  sleep(): void {
    this.machine = null;
    this.replica = null;
    this.watched.core = null;
  }

  /** Called when the disk is replaced with an empty one. */
  wipe(): void {
    const { submitted, durable, pending } = this.watched;
    submitted.clear();
    durable.clear();
    pending.length = 0;
    this.watched.applied = 0;
    this.watched.tainted = true;
  }
}
