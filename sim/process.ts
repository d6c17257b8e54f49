import type { Disk } from '../src/base/disk/disk.ts';
/** A simulated process: the production components on a simulated disk, clock and network. */
import { must } from '../src/base/pure/assert.ts';
import { QuorliteError } from '../src/base/pure/errors.ts';
import type { GroupId } from '../src/base/pure/ids.ts';
import { type Logger, type LogLine, silentLogger } from '../src/base/pure/logger.ts';
import { ENTRY_FORMAT } from '../src/database/state/entry.ts';
import { planJoin } from '../src/replication/host/membership/founding.ts';
import { PLAIN_PARTICIPATION } from '../src/replication/host/membership/participation.ts';
import { NodeHost } from '../src/replication/host/node-host.ts';
import { CLUSTER_GROUP, type NodePorts } from '../src/replication/host/node-ports.ts';
import { type NodeStorage, openStorage } from '../src/replication/host/open-storage.ts';
import { SnapshotStore } from '../src/replication/journal/snapshots.ts';
import { Calls } from '../src/replication/peer/calls.ts';
import type { Hello } from '../src/replication/peer/transport.ts';
import type { Replica } from '../src/replication/replica/replica.ts';
import { type ClientPort, makeClientPort } from './client-port.ts';
import { SimulatedClock } from './clock.ts';
import { Executions } from './executions.ts';
import { chainStateOf, stateOf } from './internals.ts';
import type { Lifetime } from './lifetime.ts';
import type { SimulatedNode, Environment } from './node.ts';
import type { Participant } from './participant.ts';
import { type Draw, STREAM } from './random.ts';
import { watchJournal, watchMachine } from './watched-ports.ts';

const DATA = '/data';

/** A timeout that never expires, because no simulation lasts this long. */
const NEVER_MS = 1e9;

/** Callbacks from a process to its simulated node. */
export interface ProcessEvents {
  /** The process has started, and is a member or is trying to join. */
  onUp(): void;
  onExit(error: Error): void;
}

/** One quorlite process on a simulated node, from its start until it crashes or exits. */
export class NodeProcess {
  readonly lifetime: Lifetime;
  readonly clock: SimulatedClock;
  readonly calls: Calls;
  readonly #node: SimulatedNode;
  readonly #environment: Environment;
  readonly #events: ProcessEvents;
  readonly #random: Draw;
  readonly #disk: Disk;
  readonly #storage: NodeStorage;
  /** For each replication group, a record of which operations produced each log entry. */
  readonly #executions = new Map<GroupId, Executions>();
  /** The client interface of each group that is currently loaded. */
  readonly #awake = new Map<GroupId, ClientPort>();
  /** Callbacks that wait for a group to be loaded. */
  readonly #waiting: (() => void)[] = [];
  readonly #host: NodeHost | null = null;

  /**
   * Opens the data directory. The rest of the startup is asynchronous.
   *
   * @throws {QuorliteError} if the directory cannot be opened
   */
  constructor(
    node: SimulatedNode,
    lifetime: Lifetime,
    { environment, events }: { readonly environment: Environment; readonly events: ProcessEvents },
  ) {
    const { randomness, network, mutation } = environment;
    this.lifetime = lifetime;
    this.#node = node;
    this.#environment = environment;
    this.#events = events;
    this.clock = new SimulatedClock({ events: environment.events, lifetime, machine: node.clock });
    this.#random = randomness.stream(STREAM.node, lifetime.serial + 16);
    mutation?.machineDisk?.(node.disk, node);
    const mounted = node.disk.mount(lifetime);
    this.#disk = mutation?.disk?.(mounted, node) ?? mounted;
    this.#storage = this.#openStorage();
    for (const participant of node.participants) this.#checkRecovered(participant);
    const transport = network.attach(lifetime, this.#hello());
    this.calls = new Calls({ transport, clock: this.clock, random: this.#random });
    const snapshots = SnapshotStore.open({
      disk: this.#disk,
      clock: this.clock,
      directory: this.#storage.directory.snapshotsPath,
    });
    const host = this.#makeHost(transport, snapshots);
    this.#host = host;
    mutation?.host?.(host, node);
    void transport.start(host);
    events.onUp();
    host.start(node.address);
  }

  #openStorage(): NodeStorage {
    const { setup, count } = this.#environment;
    const { id } = this.#node;
    return openStorage({
      disk: this.#disk,
      path: DATA,
      id,
      defaultId: id,
      version: 'sim',
      clock: this.clock,
      random: this.#random,
      logger: this.#recoveryLogger(),
      journal: { segmentBytes: setup.segmentBytes, sync: setup.sync },
      onFatal: (error) => {
        this.#events.onExit(error);
      },
      onSpace: (low) => {
        if (low) count('diskFullRefusals');
        this.#host?.refuseWrites(low);
      },
    });
  }

  /** Checks a group's recovered state against the writes that were reported as durable. */
  #checkRecovered(participant: Participant): void {
    const { count, trace } = this.#environment;
    const { group, watched } = participant;
    const found = this.#storage.restored(group.id);
    if (found !== null && found.recovering !== null) {
      count('recoveringStarts');
      trace(participant.number, 're', found.recovering);
    }
    group.watch.onRestart(watched, { found, pending: [...watched.pending] });
    // Recovery syncs the data that it finds, so treat the whole recovered log as durable.
    group.watch.when(this.lifetime, () => {
      watched.pending.length = 0;
      watched.submitted.clear();
      if (found !== null) watched.submitted.replace(found);
      watched.durable.copyFrom(watched.submitted);
    });
  }

  #openMachine(group: GroupId, done: Parameters<NodePorts['openMachine']>[1]): void {
    const { setup, randomness, kind, events, mutation } = this.#environment;
    const { lifetime, clock } = this;
    const node = this.#node;
    const participant = node.participants.find((one) => one.group.id === group);
    if (participant === undefined) return;
    let directory: string;
    try {
      directory = this.#storage.directory.databasePath(group);
    } catch (error) {
      done(QuorliteError.from(error, 'disk'), null);
      return;
    }
    const environment = {
      disk: this.#disk,
      directory,
      clock,
      events,
      lifetime,
      draw: randomness.stream(STREAM.machineTime, lifetime.serial * 8 + group),
      setup,
    };
    kind.open(environment, (error, machine) => {
      if (machine === null) {
        done(QuorliteError.from(error, 'disk'), null);
        return;
      }
      participant.machine = machine;
      participant.watched.applied = machine.applied;
      const executions = new Executions({ participant, kind, machine });
      this.#executions.set(group, executions);
      const isMutated =
        setup.chain === undefined ? group === CLUSTER_GROUP : group !== CLUSTER_GROUP;
      const mutated = isMutated ? mutation?.machine?.(machine, node) : undefined;
      done(null, watchMachine(participant, mutated ?? machine, executions));
    });
  }

  #makeHost(
    transport: ReturnType<Environment['network']['attach']>,
    snapshots: SnapshotStore,
  ): NodeHost {
    const { setup, mutation } = this.#environment;
    const node = this.#node;
    const { join, expect, address } = node;
    const { directory, journal } = this.#storage;
    const [main] = node.participants;
    const watched = watchJournal(node.participants, journal);
    const found = this.#storage.restored(CLUSTER_GROUP);
    const mutated = mutation?.restored === undefined ? found : mutation.restored(found, node);
    return new NodeHost(
      {
        ...setup,
        ...this.#hello(),
        ...PLAIN_PARTICIPATION,
        role: node.role,
        persist: null,
        sleepAfterMs: setup.sleepAfterMs ?? NEVER_MS,
        plan: planJoin({ self: address, join, expect }),
        initialData: null,
      },
      {
        transport,
        snapshots,
        clock: this.clock,
        random: this.#random,
        logger: must(main, () => 'The node has no main group').group.watch.logger(node.number),
        calls: this.calls,
        journal: mutation?.journal?.(watched, node) ?? watched,
        restored: (group) => (group === CLUSTER_GROUP ? mutated : this.#storage.restored(group)),
        openMachine: (group, done) => {
          this.#openMachine(group, done);
        },
        closeMachine: (_machine, done) => {
          this.clock.after(0, done);
        },
        removeGroup: () => {},
        rememberCluster: (id) => {
          directory.setCluster(id);
          journal.setCluster(id);
        },
      },
      {
        onStopped: (error) => {
          this.#events.onExit(error);
        },
        onEntered: ({ id, replica }) => {
          this.#attachReplica(id, replica);
          mutation?.core?.(replica.raft, node);
          mutation?.replica?.(replica, node);
          must(this.#host, () => 'The node has not started').whenConfigured(() => {
            for (const participant of node.participants)
              if (participant !== main) this.#enter(participant, replica);
          });
        },
        onAwake: ({ id, replica }) => {
          this.#attachReplica(id, replica);
          mutation?.second?.(replica, node);
        },
        onAsleep: (group) => {
          this.#environment.count('groupsAsleep');
          node.participants.find((participant) => participant.group.id === group)?.sleep();
          this.#awake.delete(group);
        },
      },
    );
  }

  /**
   * Adds this node to the replication group `participant.group`. `cluster` is this node's replica
   * of a different group: the one that records which nodes belong to the cluster.
   */
  #enter(participant: Participant, cluster: Replica): void {
    const { groups, chains, founders } = must(this.#host, () => 'The node has not started');
    const group = participant.group.id;
    const { chain } = participant.group;
    chain?.attach(chains, cluster, this.clock);
    const isChain = chain !== null;
    const usage = groups.add({ group, founders: isChain ? [] : founders, staysAwake: isChain });
    participant.stayAwake = () => {
      usage.begin();
      groups.wake(group);
    };
    if (participant.group.staysAwake) participant.stayAwake();
    const whenAwake = (use: (port: ClientPort) => void): void => {
      const port = this.#awake.get(group);
      if (port !== undefined) {
        use(port);
        return;
      }
      this.#waiting.push(() => {
        whenAwake(use);
      });
      groups.wake(group);
    };
    participant.client = {
      ask: (request, done) => {
        usage.begin();
        whenAwake((port) => {
          port.ask(request, (answer) => {
            usage.end();
            done(answer);
          });
        });
      },
      verify: (request, settle) => {
        whenAwake((port) => {
          port.verify(request, settle);
        });
      },
    };
  }

  /**
   * Called once the node is a member of group `id`. Connects the node's replica to the invariant
   * checks, and creates the interface through which clients send it requests.
   */
  #attachReplica(id: GroupId, replica: Replica): void {
    const { setup } = this.#environment;
    const participant = this.#node.participants.find((one) => one.group.id === id);
    const executions = this.#executions.get(id) ?? null;
    if (participant === undefined || (executions === null && !participant.isWitness)) return;
    const { group, machine } = participant;
    participant.replica = replica;
    this.#detectDiscardedLog(participant, replica);
    // Overwrite the private settings, because production code has no option for these limits.
    const { appendBytesMax, uncommittedBytesMax } = setup;
    const { core } = replica;
    const limits = { appendBytesMax, uncommittedBytesMax };
    if (core.protocol === 'raft') Object.assign(stateOf(core).settings, limits);
    else Object.assign(chainStateOf(core).settings, limits, { windowBytes: 4 * appendBytesMax });
    const drain = replica.drain.bind(replica);
    replica.drain = () => {
      drain();
      group.watch.onDrained(participant);
    };
    const { calls, clock, lifetime } = this;
    const { randomness, kind } = this.#environment;
    const random = randomness.stream(STREAM.transactionNames, lifetime.serial);
    const port = makeClientPort({
      participant,
      replica,
      machine,
      executions,
      calls,
      clock,
      setup,
      random,
      kind,
    });
    this.#environment.mutation?.client?.(port);
    this.#awake.set(id, port);
    participant.client ??= port;
    for (const go of this.#waiting.splice(0)) go();
  }

  /**
   * Detects whether the node discarded its log, which it does when its database header is
   * corrupted. Such a node has lost durable entries, so it is exempted from the durability checks.
   */
  #detectDiscardedLog({ watched, group }: Participant, { core }: Replica): void {
    const mark = this.#storage.restored(group.id)?.mark?.index ?? 0;
    if (!watched.hasCorruptPage || mark === 0 || core.first > 1) return;
    watched.tainted = true;
    group.watch.when(this.lifetime, () => {
      watched.submitted.clear();
    });
  }

  #hello(): Hello {
    const { node, incarnation, cluster } = this.#storage.directory;
    return {
      id: node,
      incarnation,
      cluster,
      peerAddress: this.#node.address,
      clientAddress: `${node}:4001`,
      role: this.#node.role,
      zone: '',
      version: 'sim',
      entryFormat: ENTRY_FORMAT,
      founders: '',
      recovering: [],
    };
  }

  /** Returns a logger that counts the problems reported by journal recovery. */
  #recoveryLogger(): Logger {
    const { count, trace } = this.#environment;
    const warn: LogLine = (message, fields) => {
      if (fields?.['verdict'] === 'torn') count('tornTails');
      else if (fields?.['verdict'] !== 'harmless') count('damagedTails');
      trace(this.#node.number, 'lg', message);
    };
    return { ...silentLogger, warn };
  }
}
