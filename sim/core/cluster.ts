import type { NodeId } from '../../src/base/pure/ids.ts';
import { CLUSTER_GROUP, FIRST_GROUP } from '../../src/replication/host/node-ports.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import { Events } from '../common/events.ts';
import type { Lifetime } from '../common/lifetime.ts';
import { NetworkConditions } from '../common/network-conditions.ts';
import { Network } from '../common/network.ts';
import { Randomness } from '../common/random.ts';
import { SimulatedCatalog } from './chain/catalog.ts';
import { type Coverage, type Counter, noCoverage } from './counters.ts';
import { SimulatedGroup } from './group.ts';
import { kindOf } from './kinds.ts';
import type { Mutation } from './mutations.ts';
import { addressOf, type Exit, SimulatedNode } from './node.ts';
import type { Setup } from './plan.ts';
import { Trace } from './trace.ts';
import { Violation } from './watch.ts';

/** How long the simulated supervisor waits before restarting a process that exited. */
const RESTART_MS = 700;

/** The limit on consecutive failed starts while the disk is healthy. */
const FAILED_STARTS_MAX = 3;

/** A simulated cluster: its nodes, its network, and the event queue that drives them. */
export class Cluster {
  readonly events: Events = new Events();
  readonly randomness: Randomness;
  readonly setup: Setup;
  readonly conditions: NetworkConditions = new NetworkConditions();
  readonly eventTrace: Trace = new Trace();
  readonly coverage: Coverage = noCoverage();
  readonly network: Network;
  readonly nodes: readonly SimulatedNode[];
  /** The replication groups, starting with the main group. */
  readonly groups: readonly SimulatedGroup[];
  readonly main: SimulatedGroup;
  readonly #failedStarts = new Map<number, number>();

  constructor(options: {
    readonly seed: number;
    readonly setup: Setup;
    readonly mutation: Mutation | null;
  }) {
    const { setup, mutation } = options;
    this.randomness = new Randomness(options.seed);
    this.setup = setup;
    this.conditions.delayMsMin = setup.delayMsMin;
    this.conditions.delayMsMean = setup.delayMsMean;
    this.network = new Network({
      events: this.events,
      randomness: this.randomness,
      conditions: this.conditions,
      observer: {
        onSent: (from, _to, packet) => {
          this.#onSent(from, packet);
        },
        onDelivered: (to, from, packet) => {
          this.#groupOf(packet).watch.onDelivered(to.node, from, packet);
        },
        onLink: (what, from, to) => {
          this.#onLink(what, from, to);
        },
      },
    });
    const { events, randomness, network, count, trace, eventTrace } = this;
    const kind = kindOf(setup.machine, mutation);
    const skipped = mutation?.skipped ?? [];
    const common = { kind, setup, events, trace: eventTrace, count, skipped };
    this.main = new SimulatedGroup({ ...common, id: CLUSTER_GROUP, chain: null });
    const chain =
      setup.chain === undefined ? null : new SimulatedCatalog(this.main.globalLog, setup.chain);
    this.groups =
      setup.groups === 1
        ? [this.main]
        : [this.main, new SimulatedGroup({ ...common, id: FIRST_GROUP, chain })];
    const { groups } = this;
    const environment = {
      events,
      randomness,
      network,
      setup,
      kind,
      groups,
      mutation,
      count,
      trace,
    };
    const founders = Array.from({ length: setup.nodes }, (_, number) => addressOf(number));
    this.nodes = Array.from({ length: setup.nodes + setup.spares }, (_, number) => {
      const expect = number < setup.nodes && setup.nodes > 1 ? setup.nodes : 0;
      const join = setup.nodes === 1 && number === 0 ? [] : founders;
      return this.#watchExits(new SimulatedNode(environment, { number, join, expect }));
    });
  }

  readonly count = (counter: Counter): void => {
    this.coverage[counter]++;
  };

  readonly trace = (node: number, sign: string, detail: string): void => {
    this.eventTrace.add({ at: this.events.now, node, sign, detail });
  };

  /**
   * Starts a node's process, unless it is already running or the node is permanently stopped. A
   * failed start is retried later.
   */
  boot(node: SimulatedNode): void {
    if (node.lifetime === null && !node.retired) node.start();
  }

  bootLater(node: SimulatedNode, afterMs: number): void {
    this.events.at(this.events.now + afterMs, null, () => {
      this.boot(node);
    });
  }

  /** Whether any disk was corrupted by a fault other than a crash. */
  get hasCorruptDisk(): boolean {
    return this.coverage.pagesDamaged > 0 || this.nodes.some(({ watched }) => watched.tainted);
  }

  /**
   * Returns the leader of the Raft group `this.main`, or null. If several nodes claim to be the
   * leader, returns the one with the highest term.
   */
  leader(): SimulatedNode | null {
    return this.main.leader()?.node ?? null;
  }

  #watchExits(node: SimulatedNode): SimulatedNode {
    node.onUp = () => {
      this.#failedStarts.delete(node.number);
    };
    node.onExit = (exit) => {
      if (exit.isStart) this.#onFailedStart(node, exit);
      else this.#onExit(node, exit);
    };
    return node;
  }

  #onFailedStart(node: SimulatedNode, { code, message }: Exit): void {
    this.count('refusedStarts');
    const failures = (this.#failedStarts.get(node.number) ?? 0) + 1;
    this.#failedStarts.set(node.number, failures);
    const { full } = node.disk.condition;
    // Injected I/O errors can fail several starts in a row, so they get a higher limit.
    const failuresMax = code === 'disk' ? 4 * FAILED_STARTS_MAX : FAILED_STARTS_MAX;
    if (node.watched.tainted) node.retired = true;
    else if (failures >= failuresMax && !full) {
      throw new Violation(
        'L1',
        `${node.id} fails to start although its disk is not corrupted. ${message} (${code})`,
      );
    } else this.bootLater(node, RESTART_MS);
  }

  #onExit(node: SimulatedNode, { code }: Exit): void {
    if (code === 'wrong-incarnation' || code === 'not-member') {
      this.count('refusedIdentities');
      node.retired = true;
      return;
    }
    if (code === 'disk' || code === 'disk-full') this.count('diskFailures');
    this.bootLater(node, RESTART_MS);
  }

  #groupOf(packet: Packet): SimulatedGroup {
    const id = packet.kind === 'raft' || packet.kind === 'note' ? packet.group : CLUSTER_GROUP;
    return this.groups.find((group) => group.id === id) ?? this.main;
  }

  #onSent(from: Lifetime, packet: Packet): void {
    for (const one of this.nodes[from.node]?.participants ?? [])
      one.group.contact.onSent(one, packet);
    const group = this.#groupOf(packet);
    const participant = group.participants[from.node];
    if (participant !== undefined && participant.lifetime === from)
      group.watch.onSent(participant, packet);
  }

  #onLink(what: 'connected' | 'disconnected' | 'refused', from: Lifetime, to: NodeId): void {
    this.trace(from.node, what === 'connected' ? '++' : what === 'refused' ? '!!' : '--', to);
  }
}
