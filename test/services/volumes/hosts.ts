import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type { NodeSpec } from '../../../src/cli/processes.ts';
import type { ArchiveStatus } from '../../../src/cluster/archive/archiver.ts';
import { until } from '../../cluster/nodes.ts';
import { Program } from '../../cluster/program.ts';
import { FaultCluster } from '../../fault/cluster.ts';
import { run } from '../../fault/isolated.ts';
import { Network } from '../../fault/network.ts';
import type { PowerlessDisk } from '../../fault/powerless-disk.ts';
import { type Application, HttpApi, PORT, WORK } from './application.ts';

const ALL = [0, 1, 2];
const START_MS = 300_000;
const POLL_MS = 200;

/** The archive's writer learns of a commit at another node within this time. */
const NOTICE_MS = 2000;

/** Makes the directory $0 the working directory, names the machine, and runs a command. */
const ENTER = `hostname "$(basename "$0")" && mount --bind "$0" ${WORK} && cd ${WORK} && exec "$@"`;

const api = new HttpApi();

/**
 * Three machines that run an application, each with its own network and mounts. Use it in an
 * isolated test with its own processes, whose end also ends the relays.
 */
export class VolumeHosts implements AsyncDisposable {
  readonly cluster: FaultCluster;
  readonly #network = new Network(ALL.length);
  readonly #application: Application;
  readonly #disk: PowerlessDisk;

  constructor(application: Application, disk: PowerlessDisk) {
    this.#application = application;
    this.#disk = disk;
    const root = join(disk.at, 'machines');
    const archive = join(WORK, '../archive');
    mkdirSync(archive);
    mkdirSync(WORK);
    // The container runtime keeps its state there.
    run('mount', '--mkdir', '-t', 'tmpfs', 'none', '/run/crun');
    const specs = this.#network.specs(root);
    const relayPort = application.proxy === undefined ? PORT : application.directPort;
    for (const { prefix, http } of relayPort === undefined ? [] : specs) {
      const relay = [process.execPath, join(import.meta.dirname, 'relay.ts'), http.split(':')[0]];
      spawn('env', [...prefix, ...relay, String(relayPort)], { stdio: 'inherit' }).unref();
    }
    const running = specs.map((spec) => runningSpec(spec, application, `file://${archive}`));
    this.cluster = new FaultCluster(root, running);
  }

  /** The address of the application on a machine. */
  url(at: number, port: number = PORT): string {
    return this.cluster.url(at).replace(/\d+$/, String(port));
  }

  /** Starts three new machines. They restore the archive, unless that is empty. */
  startNew(): void {
    rmSync(this.cluster.directory, { recursive: true, force: true });
    for (const { spec } of this.cluster.nodes) {
      mkdirSync(workOf(spec), { recursive: true });
      this.#application.deploy?.(workOf(spec));
    }
    run('sync', '--file-system', this.#disk.at);
    for (const node of this.cluster.nodes) node.start();
  }

  /** Waits until a machine, other than those given, serves the application. */
  serving(...excluded: number[]): Promise<number> {
    const find = async (): Promise<number | null> => {
      await delay(POLL_MS);
      for (const at of this.cluster.others(...excluded)) {
        assert.ok(this.cluster.node(at).running, `node ${at} has exited`);
        if (await answers(this.url(at), this.#application)) return at;
      }
      return null;
    };
    return until('the application', find, START_MS);
  }

  /** Like `serving`, behind the proxy: returns the machine that runs the application. */
  active(...excluded: number[]): Promise<number> {
    const find = async (): Promise<number | null> => {
      await this.serving(...excluded);
      for (const at of this.cluster.others(...excluded))
        if ((await fetch(`${this.cluster.url(at)}/active`)).ok) return at;
      return null;
    };
    return until('the active machine', find, START_MS);
  }

  /** Drops all packets between a machine and its peers. Clients still reach it. */
  cutOff(at: number): void {
    for (const other of this.cluster.others(at)) this.#network.partition(at, other);
  }

  /** Brings all machines back. */
  async repair(): Promise<void> {
    this.#network.heal();
    await this.cluster.restart(...ALL);
  }

  /** Replaces a machine by an empty one, and moves the application there. */
  async replace(at: number): Promise<void> {
    const { spec } = this.cluster.node(at);
    await this.cluster.kill(at);
    const other = await this.serving(at);
    await this.#command(other, 'cluster', 'remove', '--yes', spec.id);
    for (const path of [spec.directory, workOf(spec)]) rmSync(path, { recursive: true });
    mkdirSync(workOf(spec));
    this.#application.deploy?.(workOf(spec));
    run('sync', '--file-system', this.#disk.at);
    await this.cluster.restart(at);
    await this.#command(other, 'app', 'move', spec.id);
    await this.serving(...this.cluster.others(at));
  }

  /** Kills all machines, discards what they have not synced, and starts them. */
  async losePower(): Promise<void> {
    const canary = join(this.#disk.at, 'canary');
    writeFileSync(canary, 'unsynced');
    await this.#killAll();
    this.#disk.losePower();
    assert.ok(!statSync(canary, { throwIfNoEntry: false })?.size, 'unsynced data has survived');
    for (const node of this.cluster.nodes) node.start();
  }

  /** Waits until the archive has all writes so far, and replaces all machines. */
  async loseDisks(): Promise<void> {
    const noticedMs = performance.now() + NOTICE_MS;
    const isArchived = async (): Promise<true | null> => {
      await delay(POLL_MS);
      const askedMs = performance.now();
      for (const url of this.cluster.urls) {
        const status = await api.json<ArchiveStatus>('GET', `${url}/status?key=archive`);
        if (status.isHealthy && askedMs - status.lagMs > noticedMs) return true;
      }
      return null;
    };
    await until('the archive', isArchived, START_MS);
    await this.#killAll();
    this.startNew();
  }

  /** Runs `quorlite volume restore`, and returns the machine that serves afterwards. */
  async restore(...flags: string[]): Promise<number> {
    const starts = (): number =>
      this.cluster.lines.filter(({ text }) => text.includes('Started the application')).length;
    const before = starts();
    await this.#command(0, 'volume', 'restore', ...flags);
    await until('the next start', () => starts() > before || null, START_MS);
    return await this.serving();
  }

  /** Runs a shell command in a machine's working directory, and returns its output. */
  shell(at: number, command: string): string {
    const target = `--target=${this.cluster.node(at).pid}`;
    return run('nsenter', target, '--mount', 'sh', '-ec', `cd ${WORK}; ${command}`).trim();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#killAll();
    await this.cluster[Symbol.asyncDispose]();
  }

  async #command(at: number, ...words: string[]): Promise<void> {
    await using program = new Program([...words, '--url', this.cluster.url(at)]);
    const { code, stderr } = await program.ended();
    assert.equal(code, 0, stderr);
  }

  /** A machine's mounts keep the disk in use, until the keeper has ended the application. */
  async #killAll(): Promise<void> {
    await this.cluster.kill(...ALL);
    await until(
      'the end of the keepers',
      () => spawnSync('pgrep', ['-f', ' keeper$']).status === 1 || null,
    );
  }
}

function runningSpec(spec: NodeSpec, application: Application, archive: string): NodeSpec {
  const { volumes, excludes, command, env } = application;
  const variables = Object.entries({ HOME: WORK, ...env }).map((pair) => pair.join('='));
  const flags = [
    `--archive=${archive}`,
    `--restore-from=${archive}`,
    ...volumes.map((volume) => `--volume=${volume}`),
    ...excludes.map((pattern) => `--exclude=${pattern}`),
    ...(application.flags ?? []),
  ];
  const [host] = spec.http.split(':');
  if (application.proxy !== undefined)
    flags.push(`--proxy=${host}:${PORT}=127.0.0.1:${PORT}`, ...application.proxy);
  // The application's output goes to stdout, so that stderr has only that of the node.
  const words = ['env', ...variables, 'sh', '-ec', `exec 2>&1; ${command}`];
  return {
    ...spec,
    command: 'run',
    prefix: [...spec.prefix, 'unshare', '--mount', '--uts', 'sh', '-c', ENTER, workOf(spec)],
    args: [...spec.args, ...flags, '--', ...words],
  };
}

function workOf({ directory }: NodeSpec): string {
  return `${directory}-work`;
}

function answers(url: string, { health }: Application): Promise<boolean> {
  const asking = typeof health === 'string' ? api.send('GET', url + health) : health(url);
  return asking.then(
    () => true,
    () => false,
  );
}
