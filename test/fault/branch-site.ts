/**
 * Single nodes that write one encrypted archive. It uses only the command line and HTTP, so with
 * `RELEASE=0.8` the nodes and the commands are those of that release.
 */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { Ended, Program } from '../cluster/program.ts';
import { Project } from '../releases/project.ts';
import { releaseOf } from '../releases/releases.ts';

/** The key of the archive, unless a command has another. */
export const KEY: string = 'k'.repeat(32);

/** The size of the database `orders`. All others are small. */
export const ORDERS_BYTES = 1_000_000;

const WAIT_MS = 30_000;
const RETRY_MS = 200;

/** A writer uploads once a second. A restore starts a thread, and so costs too much to poll. */
const UPLOAD_MS = 1000;

/** The content of a storage, by name. */
export type Objects = ReadonlyMap<string, Uint8Array>;

/** The place of an archive, and what can happen to it. */
export interface ArchiveStorage {
  readonly url: string;
  names(): Promise<string[]>;
  get(name: string): Promise<Uint8Array>;
  put(name: string, bytes: Uint8Array): Promise<void>;
  empty(): Promise<void>;
  /** All requests of the nodes fail, until the result is disposed. */
  interrupt(): Disposable;
  /** No object larger than `bytes` fits, until the result is disposed. */
  leaveRoom(bytes: number): Disposable;
}

/** A state of the first cluster, which its archive had in full. */
export interface Stage {
  /** A copy of the data directory. */
  readonly image: string;
  readonly objects: Objects;
  readonly time: string;
}

/** The states of the first cluster, each with the rows that it adds. */
export interface Stages {
  /** `main`, `shop` and `orders` have the row 1. */
  readonly first: Stage;
  /** `shop` has the rows 2 and 3. */
  readonly second: Stage;
  /** `main` and `orders` have the row 2. */
  readonly third: Stage;
}

/** A problem, as `GET /problems` gives it. A loss has an id. */
export interface Problem {
  readonly id?: number;
  readonly kind: string;
  readonly message: string;
  readonly advice: string;
}

/** One node at a time, whose data directory is `data`. Each database has a table `t` of numbers. */
export class BranchSite extends Project {
  readonly storage: ArchiveStorage;
  /** The URL of the last node that was started. */
  url = '';
  #node: Program | null = null;

  /** Use `create`. */
  constructor(root: string, storage: ArchiveStorage) {
    super(root);
    this.storage = storage;
    this.env['QUORLITE_ARCHIVE_KEY'] = KEY;
  }

  /** A null `release` means today's build. */
  static async create(
    storage: ArchiveStorage,
    release: string | null = process.env['RELEASE'] ?? null,
  ): Promise<BranchSite> {
    const root = release === null ? ROOT : await checkout(releaseOf(release).commit);
    return new BranchSite(root, storage);
  }

  /** Runs the first cluster. */
  async makeStages(): Promise<Stages> {
    await this.serve();
    for (const name of ['shop', 'orders']) await this.ask('database', 'create', name);
    for (const name of ['main', 'shop', 'orders']) await this.insert(name, 1);
    await this.#sql('orders', `CREATE TABLE large AS SELECT randomblob(${ORDERS_BYTES})`);
    const first = await this.#keepStage('first', { main: '1', shop: '1', orders: '1' });
    await this.insert('shop', 2, 3);
    const second = await this.#keepStage('second', { shop: '1,2,3' });
    await this.insert('main', 2);
    await this.insert('orders', 2);
    const third = await this.#keepStage('third', { main: '1,2', orders: '1,2' });
    await this.loseDisk();
    return { first, second, third };
  }

  /** Kills the node, and gives the storage the objects of a stage. The disk is then empty. */
  async reset(stage: Stage): Promise<void> {
    await this.loseDisk();
    await this.storage.empty();
    await this.copyObjects(stage);
  }

  /** Copies the objects of a stage to the storage, as a tool that deletes nothing would. */
  async copyObjects({ objects }: Stage): Promise<void> {
    // A node that saw a part of the copy would report its branch again after a dismissal.
    this.#node?.signal('SIGSTOP');
    for (const [name, bytes] of objects) await this.storage.put(name, bytes);
    this.#node?.signal('SIGCONT');
  }

  /** Kills the node, and gives it the data directory of a stage. */
  async setDiskBack({ image }: Stage): Promise<void> {
    await this.loseDisk();
    fs.cpSync(image, this.path('data'), { recursive: true });
  }

  async killNode(): Promise<void> {
    await this.#node?.[Symbol.asyncDispose]();
  }

  async loseDisk(): Promise<void> {
    await this.killNode();
    fs.rmSync(this.path('data'), { recursive: true, force: true });
  }

  /** Kills the node, and starts one with the archive. */
  async startNode(...flags: string[]): Promise<Program> {
    await this.killNode();
    const [http, peer] = await findFreePorts(2);
    const addresses = [`--http=127.0.0.1:${http}`, `--peer=127.0.0.1:${peer}`];
    const own = ['--data=data', `--archive=${this.storage.url}`];
    this.url = `http://127.0.0.1:${http}`;
    this.#node = this.start(['serve', ...own, ...addresses, ...flags]);
    return this.#node;
  }

  /** Like `startNode`, and waits until the node is ready. */
  async serve(...flags: string[]): Promise<void> {
    await this.startNode(...flags);
    await this.eventually(async () => assert.ok((await fetch(`${this.url}/readyz`)).ok));
  }

  /** Loses the disk, and restores a cluster that goes on with the same archive. */
  async serveRestored(...flags: string[]): Promise<void> {
    await this.loseDisk();
    await this.serve(`--restore-from=${this.storage.url}`, ...flags);
  }

  /** Kills the node, and runs `quorlite recover` on it. */
  async recover(...flags: string[]): Promise<Ended> {
    await this.killNode();
    const archive = `--archive=${this.storage.url}`;
    return await this.start(['recover', '--data=data', archive, '--yes', ...flags]).ended();
  }

  /** Runs a command of a client, which must succeed, and returns its output. */
  async ask(...args: string[]): Promise<string> {
    return (await this.call([...args, `--url=${this.url}`])).stdout;
  }

  /** Adds each row in a transaction of its own. */
  async insert(name: string, ...rows: number[]): Promise<void> {
    for (const row of rows)
      await this.#sql(name, 'CREATE TABLE IF NOT EXISTS t (a)', `INSERT INTO t VALUES (${row})`);
  }

  /** Returns the rows that the node serves. */
  async served(name: string): Promise<unknown> {
    const text = await this.#sql(name, 'SELECT group_concat(a) FROM t');
    const { results } = JSON.parse(text) as { results: { values: unknown[][] }[] };
    return results[0]?.values[0]?.[0];
  }

  /** Returns the problems of the node, without those of the machine that runs the test. */
  async problems(): Promise<Problem[]> {
    const response = await fetch(`${this.url}/problems`);
    const { problems } = (await response.json()) as { problems: Problem[] };
    return problems.filter(({ kind }) => /^(?:archive|restore|recovery|internal)-/.test(kind));
  }

  /** Returns the rows that `quorlite restore` gives, or its error. Later flags take precedence. */
  async restored(name: string, ...flags: string[]): Promise<string> {
    const from = `--from=${this.storage.url}`;
    const { code, stderr } = await this.attempt([
      'restore',
      'FILE',
      from,
      `--db=${name}`,
      ...flags,
    ]);
    return code === 0 ? this.#takeRows() : stderr;
  }

  /** Gives a printed `quorlite restore FILE` to a shell, and returns the rows in that file. */
  async restoredBy(command: string): Promise<string> {
    await promisify(execFile)('sh', ['-c', command], { cwd: this.directory, env: this.env });
    return this.#takeRows();
  }

  async untilRestored(name: string, rows: string, ...flags: string[]): Promise<void> {
    await this.untilUploaded(async () => assert.equal(await this.restored(name, ...flags), rows));
  }

  /** Like `eventually`, for an `attempt` that reads the archive. */
  async untilUploaded(attempt: () => Promise<void>, limitMs = WAIT_MS): Promise<void> {
    await this.eventually(() => pause(UPLOAD_MS).then(attempt), limitMs);
  }

  /** Repeats `attempt` until it does not throw. A timeout reports the end of the node's log. */
  async eventually<Result>(attempt: () => Promise<Result>, limitMs = WAIT_MS): Promise<Result> {
    for (const deadlineMs = performance.now() + limitMs; ; await pause(RETRY_MS)) {
      const isLast = performance.now() > deadlineMs;
      try {
        return await attempt();
      } catch (cause) {
        if (isLast) throw new Error(`Timed out\n${this.#node?.stderr.slice(-2000)}`, { cause });
      }
    }
  }

  async #sql(name: string, ...statements: string[]): Promise<string> {
    const response = await fetch(`${this.url}/db/request?transaction&level=strong&db=${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(statements),
    });
    const text = await response.text();
    assert.ok(response.ok && !text.includes('"error"'), text);
    return text;
  }

  async #keepStage(name: string, expected: Readonly<Record<string, string>>): Promise<Stage> {
    for (const [database, rows] of Object.entries(expected))
      await this.untilRestored(database, rows);
    await this.eventually(async () => {
      const status = await (await fetch(`${this.url}/status?key=archive`)).json();
      assert.partialDeepStrictEqual(status, { isHealthy: true, lagMs: 0 });
    });
    const time = await timeBetweenWrites();
    const image = this.path(name);
    const objects = new Map<string, Uint8Array>();
    this.#node?.signal('SIGSTOP');
    for (const one of await this.storage.names()) objects.set(one, await this.storage.get(one));
    const filter = (path: string): boolean => !fs.statSync(path).isSocket();
    fs.cpSync(this.path('data'), image, { recursive: true, filter });
    this.#node?.signal('SIGCONT');
    return { image, objects, time };
  }

  #takeRows(): string {
    using stack = new DisposableStack();
    stack.defer(() => fs.rmSync(this.path('FILE')));
    const database = stack.use(new DatabaseSync(this.path('FILE')));
    return String(database.prepare('SELECT group_concat(a) AS rows FROM t').get()?.['rows']);
  }
}

/** Returns a time that is after all earlier writes, and before all later ones. */
export async function timeBetweenWrites(): Promise<string> {
  await pause(20);
  const time = new Date().toISOString();
  await pause(20);
  return time;
}
