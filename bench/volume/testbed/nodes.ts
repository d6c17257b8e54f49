import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';

import { must } from '../../../src/base/pure/assert.ts';
import { readMountTable } from '../../../src/process/mount-table.ts';
import { HttpApi } from '../../../test/services/volumes/application.ts';
import type { Program } from '../../systems/program.ts';
import { sum } from '../processes.ts';
import { outputOf, startServer, untilLogged, untilServing } from './programs.ts';
import type { MachineTrio, Testbed } from './testbed.ts';

/** Which nodes to start. */
export interface TestbedNodeOptions {
  /** The directory of a built package. */
  readonly root: string;
  /** Further options of `quorlite serve`. */
  readonly flags?: readonly string[];
}

/** Further options of `volume create` and `volume mount`. */
export interface TestbedVolumeFlags {
  readonly create?: readonly string[];
  readonly mount?: readonly string[];
}

const PEER_PORT = 4002;
const SECRET = `QUORLITE_CLUSTER_SECRET=${randomUUID()}`;

/** The nodes share their cores with the load, which must not cause elections. */
const FLAGS = ['--bootstrap-expect', '3', '--election-timeout', '3s'];

/** Three nodes on a testbed. The first one holds the volumes. */
export class TestbedNodes {
  readonly #stack: AsyncDisposableStack;
  readonly #cli: readonly string[];
  readonly #directory: string;
  /** The command that holds each volume. */
  readonly #mounts = new Map<string, Program>();
  /** The holder's HTTP address. */
  readonly url: string;
  /** The data directory of each node. */
  readonly stores: readonly string[];
  /** The process of each node. */
  readonly pids: number[] = [];
  /** Ends and restarts each node. `pids` does not follow that. */
  readonly servers: Program[] = [];
  readonly machines: MachineTrio;

  /** Resolves when the holder is ready. Nodes and mounts last until `stack` is disposed. */
  static async start(
    stack: AsyncDisposableStack,
    testbed: Pick<Testbed, 'connect' | 'nextPort'>,
    { root, flags = [] }: TestbedNodeOptions,
  ): Promise<TestbedNodes> {
    const script = join(root, 'dist/cli/main.js');
    if (!fs.existsSync(script)) throw new Error(`${script} is missing. Run: npm run build`);
    const machines = await testbed.connect(stack);
    for (const { directory } of machines) stack.defer(() => uncover(directory));
    const nodes = new TestbedNodes(stack, machines, { script, port: testbed.nextPort() });
    await nodes.#serve(machines, flags);
    return nodes;
  }

  constructor(
    stack: AsyncDisposableStack,
    machines: MachineTrio,
    { script, port }: { script: string; port: number },
  ) {
    this.#stack = stack;
    this.machines = machines;
    this.#cli = [process.execPath, script];
    this.#directory = machines[0].directory;
    this.url = `http://127.0.0.1:${port}`;
    this.stores = machines.map(({ directory }) => join(directory, 'node'));
  }

  get holderPid(): number {
    return must(this.pids[0], () => 'The holder has not started');
  }

  /** How often the holder has synced. Each round of replication takes about one sync. */
  get syncs(): number {
    return Number(fs.readFileSync(join(this.#directory, 'syncs')).readBigUInt64LE());
  }

  /** Creates a volume, mounts it on the holder, and returns its folder. */
  async mount(name: string, { create = [], mount = [] }: TestbedVolumeFlags = {}): Promise<string> {
    await this.command('volume', 'create', name, ...create);
    const folder = await this.#hold(name, this.#directory, mount);
    await fs.promises.chmod(folder, 0o755);
    return folder;
  }

  /** Ends the holder's mount of a volume, mounts it on the second node, and returns that folder. */
  async mountOnStandby(name: string): Promise<string> {
    await must(this.#mounts.get(name), () => `${name} is not mounted`).end('SIGTERM');
    return await this.#hold(name, this.machines[1].directory, ['--wait']);
  }

  /** Runs a command of the CLI at the holder, and returns its output. */
  command(...words: readonly string[]): Promise<string> {
    return outputOf(...this.#cli, ...words, '--url', this.url);
  }

  /** Returns the sum of all series of a metric of the holder. */
  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.url}/metrics`)).text();
    const series = text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, 'gm'));
    return sum([...series].map((match) => Number(match[1])));
  }

  async #hold(name: string, directory: string, flags: readonly string[]): Promise<string> {
    const folder = join(directory, `volume-${name}`);
    const words = ['volume', 'mount', name, folder, '--data', join(directory, 'node')];
    const hold = ['sh', '-c', 'echo holding >&2; exec sleep 86400'];
    const command = startServer(this.#stack, [...this.#cli, ...words, ...flags, '--', ...hold]);
    this.#mounts.set(name, command);
    await untilLogged(command, 'holding');
    return folder;
  }

  async #serve(machines: MachineTrio, flags: readonly string[]): Promise<void> {
    const peers = machines.map(({ host }) => `${host}:${PEER_PORT}`);
    const shared = ['--http', new URL(this.url).host, '--join', peers.join(), ...FLAGS, ...flags];
    const servers = machines.map(({ host, directory, enter }, at) => {
      const syncs = join(directory, 'syncs');
      fs.writeFileSync(syncs, new BigUint64Array(1));
      const environment = ['-C', directory, SECRET, `SYNC_COUNT_FILE=${syncs}`, ...enter];
      const own = ['--id', `n${at + 1}`, '--data', 'node', '--peer', `${host}:${PEER_PORT}`];
      return startServer(this.#stack, [...environment, ...this.#cli, 'serve', ...own, ...shared]);
    });
    this.servers.push(...servers);
    this.pids.push(...servers.map(({ pid }) => pid));
    for (const server of servers)
      await untilServing(server, () => new HttpApi().send('GET', `${this.url}/readyz`));
  }
}

/** A node that has stopped leaves a read-only file system on the folder of each volume. */
async function uncover(directory: string): Promise<void> {
  for (const { point } of readMountTable('self'))
    if (point.startsWith(`${directory}/`)) await outputOf('umount', '--lazy', point);
}
