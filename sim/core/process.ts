/** A simulated process: the production assembly on a simulated disk, clock and network. */

import type { Disk } from '../../src/base/disk/disk.ts';
import { must } from '../../src/base/pure/assert.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { GroupId } from '../../src/base/pure/ids.ts';
import { type Logger, type LogLine, silentLogger } from '../../src/base/pure/logger.ts';
import { Undo } from '../../src/base/pure/undo.ts';
import { ENTRY_FORMAT } from '../../src/database/state/entry.ts';
import { PLAIN_PARTICIPATION } from '../../src/replication/host/membership/participation.ts';
import {
  CLUSTER_GROUP,
  type NodePorts,
  type RestoredGroup,
} from '../../src/replication/host/node-ports.ts';
import { assembleHost, type OpenedNode } from '../../src/replication/host/open-node.ts';
import type { DataDirectory } from '../../src/replication/journal/directory.ts';
import type { Calls } from '../../src/replication/peer/calls.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import { SimulatedClock } from '../common/clock.ts';
import type { Lifetime } from '../common/lifetime.ts';
import { STREAM } from '../common/random.ts';
import { type ClientPort, makeClientPort } from './client-port.ts';
import { Executions } from './executions.ts';
import { chainStateOf, stateOf } from './internals.ts';
import type { SimulatedNode, Environment } from './node.ts';
import type { Participant } from './participant.ts';
import { sendsBeats, watchBeats } from './watched-beats.ts';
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
  readonly #node: SimulatedNode;
  readonly #environment: Environment;
  readonly #events: ProcessEvents;
  readonly #disk: Disk;
  /** Null while the data directory is being opened. */
  readonly #opened: OpenedNode | null = null;
  /** For each replication group, a record of which operations produced each log entry. */
  readonly #executions = new Map<GroupId, Executions>();
  /** The client interface of each group that is currently loaded. */
  readonly #awake = new Map<GroupId, ClientPort>();
  /** Callbacks that wait for a group to be loaded. */
  readonly #waiting: (() => void)[] = [];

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
    const { randomness, network, mutation, setup, count } = environment;
    this.lifetime = lifetime;
    this.#node = node;
    this.#environment = environment;
    this.#events = events;
    this.clock = new SimulatedClock({ events: environment.events, lifetime, machine: node.clock });
    mutation?.machineDisk?.(node.disk, node);
    const mounted = node.disk.mount(lifetime);
    this.#disk = mutation?.disk?.(mounted, node) ?? mounted;
    const opened = assembleHost(this.#options(), {
      clock: this.clock,
      random: randomness.stream(STREAM.node, lifetime.serial + 16),
      disk: this.#disk,
      transport: ({ hello }) => network.attach(lifetime, hello),
      undo: new Undo(),
      choices: setup,
      machinesOf: (directory) => ({
        openMachine: (group, done) => this.#openMachine(directory, group, done),
        closeMachine: (_machine, done) => void this.clock.after(0, done),
      }),
      intercept: (ports) => this.#intercept(ports),
    });
    this.#opened = opened;
    const { host } = opened;
    const refuseWrites = host.refuseWrites.bind(host);
    host.refuseWrites = (refuse) => {
      if (refuse) count('diskFullRefusals');
      refuseWrites(refuse);
    };
    mutation?.host?.(host, node);
    const parts = { node, clock: this.clock, setup };
    void opened.transport.start(setup.beats === undefined ? host : watchBeats(host, parts));
    events.onUp();
    opened.start();
  }

  get calls(): Calls {
    return this.#running.calls;
  }

  get #running(): OpenedNode {
    return must(this.#opened, () => 'The node has not started');
  }

  /** Lets the checks see the journal, and a deliberate bug change it. */
  #intercept(ports: NodePorts): NodePorts {
    const { mutation } = this.#environment;
    const node = this.#node;
    for (const participant of node.participants)
      this.#checkRecovered(participant, unpacked(ports.restored(participant.group.id)));
    const watched = watchJournal(node.participants, ports.journal);
    const found = unpacked(ports.restored(CLUSTER_GROUP));
    const mutated = mutation?.restored === undefined ? found : mutation.restored(found, node);
    return {
      ...ports,
      directory: undefined,
      logger: must(node.participants[0], () => 'The node has no group').group.watch.logger(
        node.number,
      ),
      journal: mutation?.journal?.(watched, node) ?? watched,
      restored: (group) => (group === CLUSTER_GROUP ? mutated : ports.restored(group)),
    };
  }

  /** Checks a group's recovered state against the writes that were reported as durable. */
  #checkRecovered(participant: Participant, found: ReturnType<typeof unpacked>): void {
    const { count, trace } = this.#environment;
    const { group, watched } = participant;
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

  #openMachine(
    data: DataDirectory,
    group: GroupId,
    done: Parameters<NodePorts['openMachine']>[1],
  ): void {
    const { setup, randomness, kind, events, mutation } = this.#environment;
    const { lifetime, clock } = this;
    const node = this.#node;
    const participant = node.participants.find((one) => one.group.id === group);
    if (participant === undefined) return;
    let directory: string;
    try {
      directory = data.claimDatabase(group);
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

  #options(): Parameters<typeof assembleHost>[0] {
    const { setup, mutation } = this.#environment;
    const node = this.#node;
    const { id, role, join, expect, address } = node;
    const [main] = node.participants;
    return {
      ...setup,
      ...PLAIN_PARTICIPATION,
      id,
      role,
      join,
      directory: DATA,
      peerAddress: address,
      peerAdvertise: address,
      clientAddress: `${id}:4001`,
      bootstrapExpect: expect,
      usesDiscovery: false,
      clusterSecret: null,
      peerTls: null,
      version: 'sim',
      entryFormat: ENTRY_FORMAT,
      persist: null,
      sleepAfterMs: setup.sleepAfterMs ?? NEVER_MS,
      // Groups sleep as often as they can, so that faults meet that.
      awaitsCommitMs: 0,
      missedBytesMax: setup.missedBytesMax ?? 0,
      beatGroupsMin: sendsBeats(setup, node) ? 1 : Infinity,
      initialData: null,
      logger: this.#recoveryLogger(),
      journal: { segmentBytes: setup.segmentBytes, sync: setup.sync },
      events: {
        onStopped: (error) => {
          this.#events.onExit(error);
        },
        onEntered: ({ id, replica }) => {
          this.#attachReplica(id, replica);
          mutation?.core?.(replica.raft, node);
          mutation?.replica?.(replica, node);
          this.#running.host.whenConfigured(() => {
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
    };
  }

  /**
   * Adds this node to the replication group `participant.group`. `cluster` is this node's replica
   * of a different group: the one that records which nodes belong to the cluster.
   */
  #enter(participant: Participant, cluster: Replica): void {
    const { groups, chains, founders } = this.#running.host;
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
    const mark = this.#running.storage.restored(group.id)?.mark?.index ?? 0;
    if (!watched.hasCorruptPage || mark === 0 || core.first > 1) return;
    watched.tainted = true;
    group.watch.when(this.lifetime, () => {
      watched.submitted.clear();
    });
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

/** The checks keep entries for longer than the log does. */
function unpacked(log: RestoredGroup | null) {
  if (log === null) return null;
  const entries = [...log.entries].map(({ index, term, kind, data }) => ({
    index,
    term,
    kind,
    data,
  }));
  return { ...log, entries };
}
