/** Uses an application through its HTTP API while its active machine is killed and cut off. */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../cluster/nodes.ts';
import { MAIN } from '../../cluster/program.ts';
import { Network } from '../../fault/network.ts';

export const PORT = 8080;

/** Every fourth fault is a cut-off, and the others are kills. */
const FAULTS = 13;
const START_MS = 300_000;
const ACTIONS_BETWEEN_FAULTS = 10;

export interface Application {
  readonly command: readonly string[];
  readonly env: (directory: string) => Record<string, string>;
  /** Fills the directories of the machines before the first start. */
  readonly install: (directories: string[]) => Promise<void>;
  /** A path that answers 200 once the application serves. */
  readonly health: string;
  readonly setUp: (url: string) => Promise<void>;
  /** Stores something called `name`. Rejects unless the application acknowledges it. */
  readonly act: (url: string, name: string) => Promise<void>;
  readonly names: (url: string) => Promise<string[]>;
}

/** Returns the response, or rejects if it is a failure. */
export async function request(url: string, init: RequestInit = {}): Promise<Response> {
  const response = await fetch(url, { signal: AbortSignal.timeout(60_000), ...init });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return response;
}

/** Must run in a network namespace of its own. */
export async function runTrial(application: Application): Promise<void> {
  await using hosts = new Hosts(application);
  const acknowledged: string[] = [];
  let sent = 0;
  const act = async (at: number): Promise<void> => {
    const name = `action-${sent++}-end`;
    await application.act(hosts.url(at), name);
    acknowledged.push(name);
  };
  /** Knows nothing of the fault, and stays with its machine until that fails. */
  const client = async (at: number): Promise<void> => {
    for (;;) await act(at).then(() => delay(250));
  };
  try {
    await hosts.startAll();
    let at = await hosts.active();
    await application.setUp(hosts.url(at));
    for (let fault = 1; fault <= FAULTS; fault++) {
      // No action may fail between the faults.
      for (let count = 0; count < ACTIONS_BETWEEN_FAULTS; count++) await act(at);
      const clients = Promise.allSettled([client(at), client(at), client(at)]);
      await delay(500 + Math.random() * 1000);
      at = fault % 4 === 0 ? await hosts.cutOff(at) : await hosts.restart(at);
      await clients;
    }
    const stored = await application.names(hosts.url(at));
    assert.equal(new Set(stored).size, stored.length, 'an action is stored twice');
    assert.deepEqual(new Set(acknowledged).difference(new Set(stored)), new Set());
    const counts = `${sent} actions, ${acknowledged.length} acknowledged, ${stored.length} stored`;
    process.stdout.write(`${counts}\n`);
  } catch (error) {
    process.stderr.write(hosts.logs());
    throw error;
  }
}

/** Three machines, each with a network namespace and a directory. */
class Hosts implements AsyncDisposable {
  readonly #root = mkdtempSync(join(tmpdir(), 'quorlite-trial-'));
  readonly #network = new Network(3);
  readonly #specs = this.#network.specs(this.#root);
  readonly #children: ChildProcess[] = [];
  readonly #application: Application;

  constructor(application: Application) {
    this.#application = application;
  }

  url(at: number): string {
    return `http://${this.#specs[at].http.split(':')[0]}:${PORT}`;
  }

  async startAll(): Promise<void> {
    const directories = this.#specs.map(({ directory }) => directory);
    for (const directory of directories) mkdirSync(directory);
    await this.#application.install(directories);
    for (const at of directories.keys()) this.#start(at);
  }

  /** Waits until a machine, other than `not`, serves the application. */
  active(not = -1): Promise<number> {
    const find = async (): Promise<number | null> => {
      await delay(100);
      for (const [at, { http }] of this.#specs.entries()) {
        if (at === not || !(await answers(`http://${http}/active`))) continue;
        if (await answers(this.url(at) + this.#application.health)) return at;
      }
      return null;
    };
    return until('the application', find, START_MS);
  }

  /** Kills a machine until another is active, and returns that one. */
  async restart(at: number): Promise<number> {
    await this.#kill(at);
    const next = await this.active(at);
    this.#start(at);
    await this.#ready(at);
    return next;
  }

  /** Cuts a machine off from its peers, but not from clients, until another is active. */
  async cutOff(at: number): Promise<number> {
    for (const other of this.#specs.keys()) if (other !== at) this.#network.partition(at, other);
    const next = await this.active(at);
    this.#network.heal();
    await this.#ready(at);
    return next;
  }

  logs(): string {
    const logOf = (at: number) => readFileSync(`${this.#specs[at].directory}.log`, 'utf8');
    return this.#children.map((_, at) => logOf(at).slice(-5000)).join('\n\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const at of this.#children.keys()) await this.#kill(at);
    rmSync(this.#root, { recursive: true, force: true });
  }

  #start(at: number): void {
    const { id, directory, http, peer, args, prefix } = this.#specs[at];
    const node = ['run', '--id', id, '--http', http, '--peer', peer, ...args];
    const [program, ...words] = [...prefix, process.execPath, MAIN, ...node];
    const output = openSync(`${directory}.log`, 'a');
    this.#children[at] = spawn(program, [...words, '--', ...this.#application.command], {
      cwd: directory,
      env: { ...process.env, ...this.#application.env(directory) },
      stdio: ['ignore', output, output],
    });
  }

  async #kill(at: number): Promise<void> {
    if (this.#children[at].kill('SIGKILL')) await once(this.#children[at], 'exit');
  }

  async #ready(at: number): Promise<void> {
    const url = `http://${this.#specs[at].http}/readyz`;
    await until('the machine', async () => (await answers(url)) || null);
  }
}

function answers(url: string): Promise<boolean> {
  return request(url, { signal: AbortSignal.timeout(2000) }).then(
    () => true,
    () => false,
  );
}
