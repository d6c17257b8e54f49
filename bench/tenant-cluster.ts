/** Three nodes of the built package on loopback, with an archive. It reads Linux's `/proc`. */

import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { ROOT } from '../scripts/root.ts';
import { findFreePorts } from '../src/base/net/free-ports.ts';
import type { Quorlite } from '../src/sdk/api/quorlite.ts';
import { connect } from '../src/sdk/remote/connect.ts';
import { Program } from '../test/cluster/program.ts';

const WAIT_MS = 900_000;

type Flags = Readonly<Record<string, string>>;

interface Status {
  readonly store: {
    readonly leader: { readonly node_id: string };
    readonly raft: { readonly term: number };
  };
}

/** The nodes have the numbers 0 to 2. */
export class TenantCluster implements AsyncDisposable {
  readonly root: string = mkdtempSync(join(tmpdir(), 'quorlite-tenants-'));
  readonly nodes: readonly number[] = [0, 1, 2];
  readonly script: string;
  readonly #ports: readonly number[];
  readonly #flags: Flags;
  readonly #programs = new Map<number, Program>();
  readonly #clients = new Map<string, Quorlite>();

  constructor(ports: readonly number[], flags: Flags | null, build: string) {
    this.script = join(build, 'dist/cli/main.js');
    this.#flags = flags ?? { archive: `file://${this.root}/archive` };
    this.#ports = ports;
  }

  /** With `flags`, the nodes get those instead of an archive. `build` is the package's folder. */
  static async start(flags: Flags | null = null, build: string = ROOT): Promise<TenantCluster> {
    const cluster = new TenantCluster(await findFreePorts(6), flags, build);
    mkdirSync(`${cluster.root}/archive`);
    await Promise.all(cluster.nodes.map((at) => cluster.restart(at)));
    return cluster;
  }

  get urls(): string[] {
    return this.nodes.map((at) => this.#url(at));
  }

  /** Returns a client of one node, by its number modulo 3, or of all. */
  client(at?: number): Quorlite {
    const nodes = (at === undefined ? this.nodes : [at % 3]).map((one) => this.#url(one));
    const client = this.#clients.get(nodes.join()) ?? connect({ nodes, timeoutMs: 60_000 });
    this.#clients.set(nodes.join(), client);
    return client;
  }

  /** Starts a node, and waits until it is ready. */
  async restart(at: number): Promise<void> {
    const peers = this.nodes.map((one) => `127.0.0.1:${this.#ports[3 + one]}`);
    const flags = {
      id: `n${at}`,
      data: `${this.root}/n${at}`,
      http: this.#url(at).slice('http://'.length),
      peer: peers[at],
      join: peers.join(),
      'bootstrap-expect': 3,
      ...this.#flags,
      'log-level': 'warn',
    };
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#programs.set(at, new Program(['serve', ...words], '', { script: this.script }));
    await until(() => this.#answers(at, '/readyz'));
  }

  async kill(at: number): Promise<void> {
    const program = this.#programs.get(at);
    this.#programs.delete(at);
    await program?.[Symbol.asyncDispose]();
    process.stderr.write(program?.stderr.slice(0, 2000) ?? '');
  }

  /** Whether a node has every write of every database. */
  isCurrent(at: number): Promise<boolean> {
    return this.#answers(at, '/readyz?sync&timeout=200ms');
  }

  /** Waits until the running nodes have only `main` in memory. */
  async asleep(): Promise<void> {
    for (const at of this.#programs.keys())
      await until(async () => {
        const metrics = await (await fetch(`${this.#url(at)}/metrics`)).text();
        return /^quorlite_databases{.*"awake".*} 1$/m.test(metrics);
      });
  }

  async leaderOf(database: string): Promise<number> {
    return Number((await this.#status(database)).store.leader.node_id.slice(1));
  }

  async termOf(database: string): Promise<number> {
    return (await this.#status(database)).store.raft.term;
  }

  /** The processor time that some nodes have used together. */
  cpuMs(nodes: readonly number[] = this.nodes): number {
    const ticks = nodes.flatMap((at) => this.#proc(at, 'stat').split(' ').slice(13, 15));
    return 10 * ticks.reduce((sum, one) => sum + Number(one), 0);
  }

  /** In MiB, for each running node. */
  memory(field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number[] {
    const pattern = new RegExp(`${field}:\\s*(\\d+)`);
    return this.nodes
      .filter((at) => this.#programs.has(at))
      .map((at) => Number(pattern.exec(this.#proc(at, 'status'))?.[1]) >> 10);
  }

  /** What a node has sent to its disk, without files that it has deleted in time. */
  writtenMib(at: number): number {
    const [written = 0, cancelled = 0] = this.#proc(at, 'io').match(/(?<=write_bytes: )\d+/g) ?? [];
    return Math.round((Number(written) - Number(cancelled)) / 2 ** 20);
  }

  /** Returns the values of one of a node's metrics. */
  async series(at: number, name: string): Promise<number[]> {
    const text = await (await fetch(`${this.#url(at)}/metrics`)).text();
    const lines = text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, 'gm'));
    return [...lines].map((line) => Number(line[1]));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) await client.close();
    for (const at of this.nodes) await this.kill(at);
    rmSync(this.root, { recursive: true });
  }

  #url(at: number): string {
    return `http://127.0.0.1:${this.#ports[at]}`;
  }

  #proc(at: number, file: string): string {
    return readFileSync(`/proc/${this.#programs.get(at)?.pid}/${file}`, 'utf8');
  }

  async #status(database: string): Promise<Status> {
    const [at = 0] = this.#programs.keys();
    return (await (await fetch(`${this.#url(at)}/status?db=${database}`)).json()) as Status;
  }

  #answers(at: number, path: string): Promise<boolean> {
    return fetch(this.#url(at) + path).then(
      ({ ok }) => ok,
      () => false,
    );
  }
}

/** Runs `step` for each number below `count`, at most `width` at a time. */
export async function inTurns(
  count: number,
  width: number,
  step: (at: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await step(next++);
  };
  await Promise.all(Array.from({ length: width }, work));
}

/** Returns how often `clients` complete `step` per second, after each has done so once. */
export async function rateOf(
  clients: number,
  forMs: number,
  step: (client: number) => Promise<unknown>,
): Promise<number> {
  await inTurns(clients, clients, step);
  const startedMs = performance.now();
  let done = 0;
  await inTurns(clients, clients, async (client) => {
    for (; performance.now() < startedMs + forMs; done++) await step(client);
  });
  return (1000 * done) / (performance.now() - startedMs);
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  for (const end = performance.now() + WAIT_MS; !(await holds()); await delay(100))
    if (performance.now() > end) throw new Error(`The nodes did not get there: ${String(holds)}`);
}

/** Formats the time since a value of `performance.now()`. */
export function secondsSince(startedMs: number): string {
  return `${((performance.now() - startedMs) / 1000).toFixed(0)} s`;
}
