import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

import { Child } from '../../bench/child.ts';
import type { NetworkQuestion } from '../../bench/systems/network-process.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { connect } from '../../src/sdk/remote/connect.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { run } from '../fault/isolated.ts';
import { Network } from '../fault/network.ts';
import { SlowDisks } from '../fault/slow-disks.ts';
import { SmallDisk } from '../fault/small-disk.ts';
import { findFaketime, WallClocks } from '../fault/wall-clocks.ts';
import type { LongRunOptions } from './options.ts';
import { buildBrokenNode, PROGRAM_PATHS } from './programs.ts';
import { RESULTS } from './results.ts';
import { APPLICATION } from './workloads/application.ts';
import { NOTES_PROGRAM } from './workloads/notes.ts';
import { VOLUME_ARGS, VOLUME_COMMAND } from './workloads/volume.ts';

/** The node that is never killed and whose disk is never filled, so that a leak shows in it. */
export const STEADY_NODE = 0;

/** Leaves room above the 256 MiB of free space below which a node deletes history. */
export const DISK_MIB = 768;

const RELAY = new URL('../../bench/systems/network-process.ts', import.meta.url);
/** Longer than a fault and an election, so that a client that can change nodes seldom gives up. */
const FAILOVER_TIMEOUT_MS = 30_000;
const PINNED_TIMEOUT_MS = 8000;

const NODE_ARGS: readonly string[] = [
  ['--election-timeout', '2s', '--heartbeat', '200ms'],
  // Limits that do not depend on the machine.
  ['--memory', '1GiB', '--read-workers', '2'],
  // Logs are compacted about every minute. A node that was away gets kept entries or a snapshot.
  ['--compact-bytes', '128KiB', '--trailing-bytes', '16KiB'],
].flat();

/**
 * The machines of a long run. Each has a network namespace, a disk, a wall clock, a relay that
 * delays the traffic between nodes, and a node under `quorlite run`. Call `start` first.
 */
export class Testbed implements AsyncDisposable {
  readonly cluster: FaultCluster;
  readonly network: Network;
  readonly clocks: WallClocks;
  readonly slowDisks: SlowDisks;
  /** The indexes of all nodes. */
  readonly nodes: readonly number[];
  /** A client of the whole cluster, which changes nodes when one fails. */
  readonly client: Quorlite;
  readonly #options: LongRunOptions;
  readonly #direct: readonly NodeSpec[];
  readonly #disks: readonly SmallDisk[];
  readonly #pinned: readonly Quorlite[];
  readonly #resources = new AsyncDisposableStack();

  constructor(directory: string, options: LongRunOptions) {
    this.#options = options;
    // libfaketime leaves files there when its process is killed.
    run('mount', '-t', 'tmpfs', 'tmpfs', '/dev/shm');
    if (options.isBroken) buildBrokenNode(directory);
    this.network = new Network(options.nodes);
    this.clocks = new WallClocks(
      directory,
      must(findFaketime(), () => 'libfaketime is missing'),
    );
    this.slowDisks = new SlowDisks(directory);
    const data = path.join(directory, 'data');
    this.#direct = this.network.specs(data, NODE_ARGS);
    this.nodes = [...this.#direct.keys()];
    const specs = this.#direct.map((spec, at) => this.#machine(directory, spec, at));
    this.cluster = this.#resources.use(new FaultCluster(data, specs));
    this.#disks = specs.map((spec) => {
      mkdirSync(spec.directory, { recursive: true });
      return this.#resources.use(new SmallDisk(spec.directory, DISK_MIB));
    });
    const { urls } = this.cluster;
    const level = 'linearizable';
    this.client = this.#resources.use(
      connect({ nodes: urls, level, timeoutMs: FAILOVER_TIMEOUT_MS }),
    );
    this.#pinned = urls.map((url) =>
      this.#resources.use(
        connect({ nodes: [url], discover: false, level, timeoutMs: PINNED_TIMEOUT_MS }),
      ),
    );
  }

  /** Starts the relays and the nodes, and waits until all are ready. */
  async start(): Promise<void> {
    const oneWayMs = this.#options.roundTripMs / 2;
    for (const { prefix, peer } of this.#direct) {
      const relay = this.#resources.use(new Child<NetworkQuestion, true>('relay', RELAY, prefix));
      const { hostname: host, port } = new URL(`tcp://${peer}`);
      await relay.ask({ host, from: Number(port), to: Number(port), oneWayMs, isExact: false });
    }
    await this.cluster.restart(...this.nodes);
  }

  /** Whether the application has the drivers. Otherwise it has a volume. */
  get usesDrivers(): boolean {
    return this.#options.usesDrivers;
  }

  id(at: number): string {
    return this.cluster.node(at).spec.id;
  }

  disk(at: number): SmallDisk {
    return must(this.#disks[at], () => `There is no node ${at}`);
  }

  /** Returns a client that talks only to this node. */
  clientOf(at: number): Quorlite {
    return must(this.#pinned[at], () => `There is no node ${at}`);
  }

  /** Moves the nodes' output from memory to the log file. */
  saveOutput(): void {
    const lines = this.cluster.lines.splice(0).map(({ id, text }) => `${id} ${text}\n`);
    appendFileSync(path.join(this.#options.out, RESULTS.log), lines.join(''));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.saveOutput();
    await this.#resources.disposeAsync();
  }

  /** The node listens for peers on loopback, and its relay takes the address that they know. */
  #machine(directory: string, spec: NodeSpec, at: number): NodeSpec {
    const home = path.join(directory, spec.id);
    mkdirSync(home);
    writeFileSync(path.join(home, 'app.cjs'), APPLICATION);
    writeFileSync(path.join(home, 'notes.cjs'), NOTES_PROGRAM);
    const command = this.usesDrivers ? ['app.cjs'] : VOLUME_COMMAND;
    const args = [...spec.args, ...(this.usesDrivers ? [] : VOLUME_ARGS)];
    const environment = ['env', `--chdir=${home}`];
    const isBroken = this.#options.isBroken && at === this.#options.nodes - 1;
    return {
      ...spec,
      program: path.join(directory, isBroken ? PROGRAM_PATHS.brokenNode : PROGRAM_PATHS.node),
      command: 'run',
      peer: spec.peer.replace(/.*:/, '127.0.0.1:'),
      args: [...args, '--peer-advertise', spec.peer, '--', process.execPath, ...command],
      prefix: [
        ...spec.prefix,
        ...environment,
        ...this.clocks.prefix(at, { delayS: 1 }),
        ...this.slowDisks.prefix(at),
      ],
    };
  }
}
