import { must } from '../../src/base/pure/assert.ts';
import { until } from '../../test/cluster/nodes.ts';
import { MAIN, Program } from '../../test/cluster/program.ts';
import type { Machines } from '../../test/cluster/run/machines.ts';
import { nextStart, VOLUME } from '../../test/volume/volume-test.ts';
import { mountProcessOf } from './processes.ts';

const NODES = [0, 1, 2];
const COMMAND = ['sh', '-c', 'echo started; exec sleep 86400'];
const FLAGS = [...VOLUME, '--data', 'node', '--election-timeout', '3s'];
const METADATA_DATABASE = 'quorlite-volume-data';

/** How long moving in or catching up may take. */
const COPY_MS = 3_600_000;

/** Three nodes with a volume, which the benchmark uses from outside. */
export class VolumeCluster {
  readonly #machines: Machines;
  readonly #flags: readonly string[];
  #active = 0;

  /** Resolves when the volume is mounted. */
  static async start(machines: Machines, flags: readonly string[]): Promise<VolumeCluster> {
    const cluster = new VolumeCluster(machines, flags);
    const nodes = NODES.map((at) => cluster.#start(at));
    await Promise.race(nodes.map((node) => node.prints(/started/)));
    cluster.#active = await nextStart(machines);
    return cluster;
  }

  constructor(machines: Machines, flags: readonly string[]) {
    this.#machines = machines;
    this.#flags = flags;
  }

  get folder(): string {
    return this.#machines.path(this.#active, 'data');
  }

  /** The data directory of each node. */
  get stores(): string[] {
    return NODES.map((at) => this.#machines.path(at, 'node'));
  }

  get activePid(): number {
    return must(this.#machines.programs[this.#active], () => 'No node is active').pid;
  }

  get mountPid(): number {
    return mountProcessOf(this.activePid);
  }

  /** The running nodes, and the mount. */
  get pids(): number[] {
    return [...this.#machines.programs.flatMap((node) => node?.pid ?? []), this.mountPid];
  }

  /** Kills the active node, and starts it again. Returns the ms until another ran the command. */
  async failOver(): Promise<number> {
    const killed = this.#active;
    const killedAt = performance.now();
    this.#machines.programs[killed]?.signal('SIGKILL');
    this.#active = await nextStart(this.#machines);
    const tookMs = performance.now() - killedAt;
    await this.#machines.kill(killed);
    await this.restart(killed);
    return tookMs;
  }

  /** Moves the application, so that neither the kernel nor the mount knows any file. */
  async remount(): Promise<void> {
    await this.command('app', 'move');
    this.#active = await nextStart(this.#machines);
  }

  /** Kills a node that is not active, and returns its number. */
  async killStandby(): Promise<number> {
    const standby = (this.#active + 1) % NODES.length;
    await this.#machines.kill(standby);
    return standby;
  }

  /** Starts a killed node, and resolves when its own copy has the volume's files. */
  async restart(at: number): Promise<void> {
    const expected = must(await this.#sizesOn(this.#active), () => 'The active node is silent');
    this.#start(at);
    await until(
      'the return of a node',
      async () => (await this.#sizesOn(at)) === expected || null,
      COPY_MS,
    );
  }

  async endHistory(): Promise<void> {
    await this.command('database', 'set', METADATA_DATABASE, '--history', '0');
  }

  /** Runs a command of the CLI on the active node. */
  async command(...words: readonly string[]): Promise<void> {
    const url = this.#machines.url(this.#active);
    const script = this.#machines.scripts[0] ?? MAIN;
    const { code, stderr } = await new Program([...words, '--url', url], '', { script }).ended();
    if (code !== 0) throw new Error(stderr);
  }

  #start(at: number): Program {
    return this.#machines.start(at, [...FLAGS, ...this.#flags], COMMAND);
  }

  async #sizesOn(at: number): Promise<string | null> {
    const q = 'SELECT count(*), sum(size) FROM inode WHERE links > 0';
    const query = new URLSearchParams({ db: METADATA_DATABASE, level: 'none', q }).toString();
    const response = await fetch(`${this.#machines.url(at)}/db/query?${query}`).catch(() => null);
    return /"values":.*?\]\]/.exec((await response?.text()) ?? '')?.[0] ?? null;
  }
}
