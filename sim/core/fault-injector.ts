import { encodeText } from '../../src/base/pure/bytes.ts';
import { CLUSTER_GROUP } from '../../src/replication/host/node-ports.ts';
import type { ConfigStep } from '../../src/replication/raft/config.ts';
import { TOPIC } from '../../src/replication/replica/topics.ts';
import type { Cluster } from './cluster.ts';
import { damagePage, verify } from './damage.ts';
import type { SimulatedNode } from './node.ts';
import type { Crash, Fault, Target } from './plan.ts';

/** Voters are not removed below this count, so that the run still tests replication. */
const VOTERS_MIN = 3;

/** How long an operator waits for a change of membership. */
const OPERATOR_TIMEOUT_MS = 5000;

/** Injects the faults of a plan. */
export class FaultInjector {
  readonly #cluster: Cluster;
  #healed = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Schedules each fault in the event queue. */
  schedule(faults: readonly Fault[]): void {
    const { events } = this.#cluster;
    for (const fault of faults) {
      events.at(fault.at, null, () => {
        const { at: _at, ...what } = fault;
        this.#cluster.trace(
          -1,
          '**',
          fault.kind === 'partition' ? shapeOf(fault) : JSON.stringify(what),
        );
        this.#inject(fault);
      });
    }
  }

  /** Clears all network, disk and clock faults, and restarts stopped processes. */
  heal(): void {
    const { conditions, nodes, events, setup } = this.#cluster;
    this.#healed = true;
    conditions.clear();
    for (const node of nodes) {
      Object.assign(node.disk.condition, {
        slowFactor: 1,
        hangUntil: 0,
        full: false,
        failNext: 'none',
      });
      node.disk.onSync = null;
      node.clock.setRate(events.now, 1);
      const isInitial = node.number < setup.nodes;
      if (isInitial || node.watched.lifetime > 0) this.#cluster.boot(node);
    }
  }

  #inject(fault: Fault): void {
    switch (fault.kind) {
      case 'partition':
        this.#cut(fault.cuts, fault.forMs);
        return;
      case 'isolate':
        this.#isolate(fault);
        return;
      case 'loss':
      case 'duplicate':
      case 'reorder':
      case 'slow-link':
      case 'clog':
      case 'reset':
        this.#injectNetworkFault(fault);
        return;
      case 'crash':
      case 'power-loss':
      case 'rolling-restart':
      case 'pause':
      case 'wipe':
        this.#kill(fault);
        return;
      case 'clock-rate':
      case 'calendar':
        this.#skewClock(fault);
        return;
      case 'disk-slow':
      case 'disk-hang':
      case 'disk-full':
      case 'disk-error':
      case 'disk-lies':
        this.#injectDiskFault(fault);
        return;
      case 'transfer':
      case 'add':
      case 'remove':
      case 'compact':
      case 'reconfigure':
        this.#operate(fault);
        return;
      case 'damage': {
        const node = this.#find(fault.node);
        if (node !== null && !this.#mustSkipCorruption()) damagePage(this.#cluster, node);
        return;
      }
      case 'chain-order': {
        const { nodes, groups } = this.#cluster;
        const order = fault.order.flatMap((number) => nodes[number]?.id ?? []);
        for (const { chain } of groups)
          if (chain !== null) chain.policy = { ...chain.policy, order };
        return;
      }
      case 'verify':
        verify(this.#cluster, this.#find(fault.node), fault.forMs);
    }
  }

  #cut(cuts: readonly (readonly [number, number])[], forMs: number): void {
    const { conditions, network } = this.#cluster;
    for (const [from, to] of cuts) {
      conditions.cut(from, to);
      network.onCut(from, to);
    }
    this.#later(forMs, () => {
      for (const [from, to] of cuts) conditions.heal(from, to);
    });
  }

  #isolate(fault: Extract<Fault, { kind: 'isolate' }>): void {
    const node = this.#find(fault.node);
    if (node === null) return;
    const cuts: [number, number][] = [];
    for (const { number } of this.#cluster.nodes) {
      if (number === node.number) continue;
      if (fault.way !== 'receive-only') cuts.push([number, node.number]);
      if (fault.way !== 'send-only') cuts.push([node.number, number]);
    }
    this.#cut(cuts, fault.forMs);
  }

  #injectNetworkFault(
    fault: Extract<
      Fault,
      { kind: 'loss' | 'duplicate' | 'reorder' | 'slow-link' | 'clog' | 'reset' }
    >,
  ): void {
    const { conditions, network, events } = this.#cluster;
    switch (fault.kind) {
      case 'loss':
        conditions.lossPercent = fault.percent;
        this.#later(fault.forMs, () => (conditions.lossPercent = 0));
        return;
      case 'duplicate':
        conditions.duplicatePercent = fault.percent;
        this.#later(fault.forMs, () => (conditions.duplicatePercent = 0));
        return;
      case 'reorder':
        conditions.reorderPercent = fault.percent;
        conditions.reorderMsMax = fault.maxMs;
        this.#later(fault.forMs, () => (conditions.reorderPercent = 0));
        return;
      case 'slow-link':
        conditions.slow(fault.from, fault.to, fault.extraMs);
        this.#later(fault.forMs, () => conditions.slow(fault.from, fault.to, -fault.extraMs));
        return;
      case 'clog':
        conditions.clog(fault.from, fault.to, events.now + fault.forMs);
        return;
      case 'reset':
        network.reset(fault.a, fault.b);
    }
  }

  #kill(
    fault: Extract<Fault, { kind: 'crash' | 'power-loss' | 'rolling-restart' | 'pause' | 'wipe' }>,
  ): void {
    const { events, nodes } = this.#cluster;
    switch (fault.kind) {
      case 'crash': {
        const node = this.#find(fault.node);
        if (node === null) return;
        this.#injectDuringSync(fault.midSync ? node : null, () => {
          this.#crash(node, fault.how, fault.downMs);
        });
        return;
      }
      case 'power-loss':
        this.#injectDuringSync(fault.midSync ? this.#cluster.leader() : null, () => {
          nodes.forEach((node, i) => {
            const back = fault.downMs + (fault.spreadMs * i) / nodes.length;
            this.#crash(node, 'machine', back);
          });
        });
        return;
      case 'rolling-restart':
        nodes.forEach((node, i) => {
          this.#later(i * fault.everyMs, () => {
            if (!this.#healed) this.#crash(node, 'process', fault.downMs);
          });
        });
        return;
      case 'pause':
        this.#find(fault.node)?.lifetime?.stall(events.now + fault.forMs);
        return;
      case 'wipe': {
        const node = this.#find(fault.node);
        if (node === null || this.#mustSkipCorruption()) return;
        node.crash('machine');
        node.wipe();
        this.#cluster.bootLater(node, fault.downMs);
      }
    }
  }

  /** Calls `inject` in the middle of the next sync of `node`, or immediately if `node` is null. */
  #injectDuringSync(node: SimulatedNode | null, inject: () => void): void {
    const { events } = this.#cluster;
    if (node === null) inject();
    else {
      node.disk.onSync = (completesAt) => {
        events.at((events.now + completesAt) / 2, null, inject);
      };
    }
  }

  #skewClock(fault: Extract<Fault, { kind: 'clock-rate' | 'calendar' }>): void {
    const { events } = this.#cluster;
    const node = this.#find(fault.node);
    if (node === null) return;
    if (fault.kind === 'calendar') {
      node.clock.calendarAheadMs += fault.jumpMs;
      return;
    }
    node.clock.setRate(events.now, fault.percent / 100);
    this.#later(fault.forMs, () => {
      node.clock.setRate(events.now, 1);
    });
  }

  #injectDiskFault(
    fault: Extract<
      Fault,
      { kind: 'disk-slow' | 'disk-hang' | 'disk-full' | 'disk-error' | 'disk-lies' }
    >,
  ): void {
    const { events } = this.#cluster;
    const node = this.#find(fault.node);
    if (node === null) return;
    const { condition } = node.disk;
    switch (fault.kind) {
      case 'disk-slow':
        condition.slowFactor = fault.factor;
        this.#later(fault.forMs, () => (condition.slowFactor = 1));
        return;
      case 'disk-hang':
        condition.hangUntil = events.now + fault.forMs;
        return;
      case 'disk-full':
        condition.full = true;
        this.#later(fault.forMs, () => (condition.full = false));
        return;
      case 'disk-error':
        condition.failNext = fault.operation;
        return;
      case 'disk-lies': {
        if (this.#mustSkipCorruption()) return;
        node.taint();
        const journal = (path: string): boolean => /\/journal\//.test(path);
        const any = (path: string): boolean => /\/journal\/|\/meta$|\/snapshots\//.test(path);
        // Corrupt the journal. One bit flip in eight may hit a snapshot or `meta` file instead.
        const everywhere = fault.how === 'bit-flip' && fault.at % 8 === 0;
        const hit = node.disk.damage(fault.how, everywhere ? any : journal);
        this.#cluster.trace(node.number, 'bf', hit ?? 'no data to corrupt');
      }
    }
  }

  #operate(
    fault: Extract<Fault, { kind: 'transfer' | 'add' | 'remove' | 'compact' | 'reconfigure' }>,
  ): void {
    const { nodes, count } = this.#cluster;
    switch (fault.kind) {
      case 'transfer': {
        const to = fault.to === null ? null : (nodes[fault.to]?.id ?? null);
        count('transfers');
        this.#askLeader(TOPIC.transfer, { to, timeoutMs: 2000 }, (ok) => {
          if (!ok) count('transfersAborted');
        });
        return;
      }
      case 'add': {
        const node = this.#find(fault.node);
        if (node === null) return;
        // A node may rejoin only after it has been removed from the cluster and its disk erased.
        const members = this.#cluster.leader()?.watched.core?.config.members ?? [];
        const isOut = members.length > 0 && !members.some(({ id }) => id === node.id);
        if (node.wiped && isOut) node.retired = false;
        this.#cluster.boot(node);
        return;
      }
      case 'remove': {
        const node = this.#find(fault.node);
        if (node === null || !this.#mayRemove(node)) return;
        this.#askLeader(TOPIC.remove, { id: node.id, timeoutMs: OPERATOR_TIMEOUT_MS }, (ok) => {
          if (!ok) return;
          count('removals');
          node.retired = true;
          // The operator stops the node later, whether or not it has learned of its removal.
          this.#later(3000, () => {
            if (node.retired && node.lifetime !== null) node.crash('process');
          });
        });
        return;
      }
      case 'compact':
        this.#find(fault.node)?.replica?.compact(0, () => {});
        return;
      case 'reconfigure':
        this.#reconfigure(fault);
    }
  }

  #reconfigure(fault: Extract<Fault, { kind: 'reconfigure' }>): void {
    const { events, setup } = this.#cluster;
    const leader = this.#cluster.leader();
    const node = this.#find(fault.node);
    const other = this.#find(fault.other);
    const config = leader?.watched.core?.config;
    if (leader === null || node === null || other === null || config === undefined) return;
    if (config.voters.length < VOTERS_MIN || this.#cluster.hasCorruptDisk) return;
    const steps: ConfigStep[] = [];
    if (config.learners.includes(other.id)) steps.push({ kind: 'promote', id: other.id });
    else if (
      config.voters.includes(other.id) &&
      config.voters.length > VOTERS_MIN &&
      other !== node
    ) {
      steps.push({ kind: 'demote', id: other.id });
    }
    if (config.voters.includes(node.id)) steps.push({ kind: 'demote', id: node.id });
    if (steps.length === 0) return;
    const clock = leader.replica === null ? 0 : leader.clock.read(events.now);
    leader.replica?.changeConfig({ steps }, clock + setup.electionTimeoutMs * 4, (outcome) => {
      this.#cluster.trace(leader.number, 'op', `reconfigured: ${outcome.kind}`);
    });
  }

  #crash(node: SimulatedNode, how: Crash, downMs: number): void {
    if (node.lifetime === null) return;
    this.#cluster.count(how === 'machine' ? 'powerLosses' : 'processCrashes');
    this.#cluster.trace(node.number, 'xx', how);
    node.crash(how);
    this.#cluster.bootLater(node, downMs);
  }

  /** Sends a request to the leader through another node, as an operator's tool might. */
  #askLeader(topic: number, body: object, done: (ok: boolean) => void): void {
    const leader = this.#cluster.leader();
    const sender = this.#cluster.nodes.find(
      (node) => node !== leader && node.calls !== null && node.replica !== null,
    );
    if (leader === null || sender === undefined) return;
    sender.calls?.call(
      leader.id,
      {
        group: CLUSTER_GROUP,
        topic,
        body: encodeText(JSON.stringify(body)),
        timeoutMs: OPERATOR_TIMEOUT_MS,
      },
      (result) => {
        this.#cluster.trace(
          -1,
          'op',
          `${JSON.stringify(body)}: ${result.ok ? 'done' : result.message}`,
        );
        done(result.ok);
      },
    );
  }

  /**
   * Whether `node` is a voter that may be removed. At least `VOTERS_MIN` voters must remain, or
   * `VOTERS_MIN + 1` if any node's disk has been corrupted.
   */
  #mayRemove(node: SimulatedNode): boolean {
    const config = this.#cluster.leader()?.watched.core?.config;
    if (config === undefined || !config.voters.includes(node.id)) return false;
    return config.voters.length > (this.#cluster.hasCorruptDisk ? VOTERS_MIN + 1 : VOTERS_MIN);
  }

  /**
   * Whether disk corruption must be skipped because the cluster might not recover from it. That is
   * the case with too few voters, during a membership change, or without a leader.
   */
  #mustSkipCorruption(): boolean {
    const config = this.#cluster.leader()?.watched.core?.config;
    if (config === undefined || config.votersOutgoing.length > 0) return true;
    return config.voters.length < VOTERS_MIN;
  }

  #find(target: Target): SimulatedNode | null {
    if (target === 'leader') return this.#cluster.leader();
    const { nodes, groups } = this.#cluster;
    if (typeof target === 'number') return nodes[target] ?? null;
    const order = groups[1]?.chain?.newest?.order ?? [];
    const member = order.at({ head: 0, middle: order.length >> 1, tail: -1 }[target]);
    return nodes.find(({ id }) => id === member?.id) ?? null;
  }

  #later(afterMs: number, run: () => void): void {
    const { events } = this.#cluster;
    events.at(events.now + afterMs, null, run);
  }
}

function shapeOf(fault: Extract<Fault, { kind: 'partition' }>): string {
  const cuts = fault.cuts.map(([from, to]) => `${from + 1}>${to + 1}`).join(' ');
  return `partition ${fault.style} for ${fault.forMs}: ${cuts}`;
}
