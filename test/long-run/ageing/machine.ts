import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { outputOf } from '../../../bench/volume/testbed/programs.ts';
import type { TestbedMachine } from '../../../bench/volume/testbed/testbed.ts';
import { readMountTable } from '../../../src/process/mount-table.ts';
import { RESULTS } from '../results.ts';
import { eventually } from '../waiting.ts';
import type { MachineId } from './plan.ts';
import { processesIn, readDisk, readMetrics, readProcesses, unlessGone } from './readings.ts';
import type { Readings, Recording } from './recording.ts';
import { WriterProcess } from './writer-process.ts';

/** What a machine is made of. */
export interface AgeingMachineOptions {
  readonly id: MachineId;
  readonly place: TestbedMachine;
  readonly hosts: readonly string[];
  /** The directory of a built package. A symbolic link is resolved at each boot. */
  readonly packageRoot: string;
  readonly recording: Recording;
}

/** A `volume mount` command that holds its volume. */
export interface HeldVolume {
  readonly folder: string;
  readonly command: ChildProcess;
}

/** The node's address in the network of each machine. The run itself shares that of `n1`. */
export const NODE_URL = 'http://127.0.0.1:4001';

const PEER_PORT = 4002;
const SECRET = `QUORLITE_CLUSTER_SECRET=${randomUUID()}`;
/** The nodes share their cores with the load, which must not cause elections. */
const FLAGS = ['--memory', '1GiB', '--bootstrap-expect', '3', '--election-timeout', '3s'];

/** A node, its mounts and a writer. It must be made in a PID namespace of the run's own. */
export class AgeingMachine {
  readonly id: MachineId;
  readonly writer: WriterProcess;
  /** How often the machine was switched off. */
  outages = 0;
  readonly #options: AgeingMachineOptions;
  /** Asks the node, also while the writer waits for a volume. */
  readonly #monitor: WriterProcess;
  readonly #data: string;
  readonly #network: string;
  /** The processes of the run itself. */
  readonly #foreign: readonly number[];
  #boot: { readonly script: string; node: ChildProcess } | null = null;
  #isUp = false;

  constructor(options: AgeingMachineOptions) {
    const { enter, directory } = options.place;
    this.id = options.id;
    this.writer = new WriterProcess(enter);
    this.#monitor = new WriterProcess(enter);
    this.#options = options;
    this.#data = join(directory, 'node');
    const words = [...enter, 'readlink', '/proc/self/ns/net'];
    this.#network = execFileSync('env', words, { encoding: 'utf8' }).trim();
    this.#foreign = processesIn(this.#network);
  }

  /** Resolves when the node is ready. */
  async start(): Promise<void> {
    const { packageRoot, recording } = this.#options;
    const script = fs.realpathSync(join(packageRoot, 'dist/cli/main.js'));
    recording.note({ kind: 'step', text: `${this.id} runs ${script}` });
    this.#boot = { script, node: this.#serve(script) };
    try {
      await eventually(`the node ${this.id}`, async () => {
        const [ready] = await Promise.allSettled([this.#get('/readyz')]);
        return ready.status === 'fulfilled';
      });
    } finally {
      this.#isUp = true;
    }
  }

  /** Stops the node cleanly, and switches the machine off. */
  async stop(): Promise<void> {
    const node = this.#boot?.node;
    this.#boot = null;
    this.#isUp = false;
    try {
      if (node !== undefined) await terminate(node);
    } finally {
      await this.kill();
    }
  }

  /** Ends all processes at once, and removes the mounts, as a reboot does. */
  async kill(): Promise<void> {
    this.#boot = null;
    this.#isUp = false;
    this.outages++;
    // No process may see the end of another.
    for (const pid of this.#pids()) unlessGone(() => process.kill(pid, 'SIGSTOP'));
    await eventually(`the end of ${this.id}`, () => {
      const pids = this.#pids();
      for (const pid of pids) unlessGone(() => process.kill(pid, 'SIGKILL'));
      return pids.length === 0;
    });
    for (const point of this.#mountPoints().toReversed())
      await outputOf('umount', '--lazy', '--no-canonicalize', point);
  }

  /** Starts the node again if it has ended by itself, as a service manager does. */
  supervise(): void {
    if (this.#boot === null || !hasEnded(this.#boot.node)) return;
    const { script, node } = this.#boot;
    const text = `${this.id} has ended with ${node.exitCode ?? node.signalCode}`;
    this.#options.recording.note({ kind: 'error', text });
    this.#boot.node = this.#serve(script);
  }

  /** Waits for the volume, and mounts it at the machine's folder `folderName`. */
  async mount(volume: string, folderName: string): Promise<HeldVolume> {
    if (this.#boot === null) throw new Error(`${this.id} is down`);
    const folder = join(this.#options.place.directory, `volume-${folderName}`);
    const mount = ['volume', 'mount', volume, folder, '--wait', '--data', this.#data];
    const hold = ['sh', '-c', 'echo holding; exec sleep infinity'];
    const command = this.#run(`${this.id}/${volume}`, [this.#boot.script, ...mount, '--', ...hold]);
    let isHeld = false;
    command.stdout?.once('data', () => (isHeld = true));
    try {
      await eventually(`the mount on ${this.id}`, () => isHeld || hasEnded(command));
      if (hasEnded(command)) throw new Error(`the mount on ${this.id} has failed`);
      return { folder, command };
    } catch (error) {
      command.kill('SIGKILL');
      throw error;
    }
  }

  /** Closes the application's files, and ends the command. */
  async unmount({ folder, command }: HeldVolume): Promise<void> {
    try {
      await this.writer.call('close', folder);
    } finally {
      await terminate(command);
    }
  }

  /** Returns null while the machine is down. */
  async measure(): Promise<Readings | null> {
    if (!this.#isUp) return null;
    const outside = {
      ...readProcesses(this.#pids()),
      ...readDisk(this.#data),
      'machine.mountPoints': this.#mountPoints().length,
    };
    // The machine can go down meanwhile. The verdict fails if too many samples are missing.
    const [metrics] = await Promise.allSettled([this.#get('/metrics')]);
    return metrics.status === 'fulfilled' ? { ...outside, ...readMetrics(metrics.value) } : null;
  }

  #get(route: string): Promise<string> {
    return this.#monitor.call('get', NODE_URL + route);
  }

  #serve(script: string): ChildProcess {
    const { place, hosts } = this.#options;
    const own = ['--id', this.id, '--data', this.#data, '--peer', `${place.host}:${PEER_PORT}`];
    const peers = hosts.map((host) => `${host}:${PEER_PORT}`).join();
    return this.#run(this.id, [script, 'serve', ...own, '--join', peers, ...FLAGS]);
  }

  #run(label: string, words: readonly string[]): ChildProcess {
    const { place, recording } = this.#options;
    const child = spawn('env', [SECRET, ...place.enter, process.execPath, ...words], {
      cwd: place.directory,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const log = join(recording.out, RESULTS.log);
    createInterface(child.stderr).on('line', (line) =>
      fs.appendFileSync(log, `${label} ${line}\n`),
    );
    child.stdout.resume();
    return child;
  }

  /** Finds the processes by their network, so that orphans count too. */
  #pids(): number[] {
    return processesIn(this.#network).filter((pid) => !this.#foreign.includes(pid));
  }

  #mountPoints(): string[] {
    const points = readMountTable('self').map(({ point }) => point);
    return points.filter((point) => point.startsWith(`${this.#options.place.directory}/`));
  }
}

/** Returns whether a process has exited. */
export function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

async function terminate(child: ChildProcess): Promise<void> {
  child.kill('SIGTERM');
  try {
    await eventually('an exit after SIGTERM', () => hasEnded(child));
  } finally {
    child.kill('SIGKILL');
  }
}
