// Runs applications and their sidecars step by step on one thread, using real SQLite databases.
// The caller controls the order of steps, the clocks and the failures.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';

import { nodeShards } from '../../src/apps/sidecar/cluster/node-shards.ts';
import type { Shards } from '../../src/apps/sidecar/cluster/shards.ts';
import { openFile } from '../../src/apps/sidecar/file/install.ts';
import { Replicator, type ReplicatorOptions } from '../../src/apps/sidecar/replicator.ts';
import { type SidecarStatus, statusOf } from '../../src/apps/sidecar/status.ts';
import { TestCluster } from '../../test/cluster/nodes.ts';
import { contentOf, rowsOf } from '../../test/sidecar/content.ts';

/** The `Replicator` methods that a sidecar calls in each round, in the order used in production. */
export const STEPS = ['agree', 'collect', 'send', 'receive', 'copy', 'scan', 'resolve'] as const;

/** If the sidecars are still busy after this many rounds, they are considered livelocked. */
const ROUNDS_MAX = 300;

/** A simulated machine: an application, its SQLite file, and a sidecar that replicates the file. */
export class Site {
  readonly path: string;
  readonly app: DatabaseSync;
  readonly warnings: string[] = [];
  /** How far this machine's clock is ahead of the simulated time. */
  skewMs = 0;
  /** Options for the next start of the sidecar. */
  options: Partial<ReplicatorOptions> = {};
  /**
   * This sidecar's access to the shards, the replicated databases through which sidecars exchange
   * rows. Tests replace its methods to inject failures.
   */
  readonly shards: Shards;
  #replicator: Replicator | null = null;

  constructor(path: string, world: World) {
    this.path = path;
    this.shards = { ...world.shards };
    this.app = new DatabaseSync(path);
    this.app.exec('PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL');
    this.app.function('julianday', () => (world.nowMs + this.skewMs) / 86_400_000 + 2_440_587.5);
  }

  /** Returns the sidecar, starting it if necessary. */
  get sidecar(): Replicator {
    const warn = (message: string): void => void this.warnings.push(message);
    const options = { include: [], exclude: [], transactionRows: 100_000, warn, ...this.options };
    this.#replicator ??= new Replicator(openFile(this.path), this.shards, options);
    return this.#replicator;
  }

  get status(): SidecarStatus {
    return statusOf(this.sidecar);
  }

  rows(sql: string): unknown[][] {
    return rowsOf(this.app, sql);
  }

  /** Runs each named step once. Returns whether any found work. */
  async step(...names: readonly (typeof STEPS)[number][]): Promise<boolean> {
    let isBusy = false;
    for (const name of names)
      if (await this.sidecar[name]([...this.sidecar.applied.keys()])) isBusy = true;
    return isBusy;
  }

  /** Kills the sidecar, discarding its in-memory state. */
  crash(): void {
    this.#replicator?.replica.file[Symbol.dispose]();
    this.#replicator = null;
  }
}

/** A set of simulated machines (sites) whose sidecars replicate through a one-node cluster. */
export class World implements AsyncDisposable {
  readonly sites: Site[] = [];
  readonly cluster: TestCluster;
  readonly shards: Shards;
  nowMs = 1_800_000_000_000;
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorlite-sites-'));

  constructor(cluster: TestCluster, count: number) {
    this.cluster = cluster;
    this.shards = nodeShards(cluster.node(0).databases, { count, sink: null });
  }

  static async start(shards = 1): Promise<World> {
    return new World(await TestCluster.start(1, { keepsChanges: true }), shards);
  }

  /** Adds a simulated machine, and runs `sql` to initialize its database. */
  add(sql = ''): Site {
    const site = new Site(join(this.#directory, `${this.sites.length}.db`), this);
    this.sites.push(site);
    site.app.exec(sql);
    return site;
  }

  /** Adds two sites initialized with `sql`, and runs them until they converge. */
  async pair(sql: string): Promise<readonly [Site, Site]> {
    const sites = [this.add(sql), this.add(sql)] as const;
    await this.converge();
    return sites;
  }

  /** Advances the clock and executes `sql` as the application of `site`. */
  write(site: Site, sql: string): void {
    this.nowMs += 10;
    site.app.exec(sql);
  }

  /** Runs the sidecars of the given sites (by default all sites) until they are all idle. */
  async settle(...sites: readonly Site[]): Promise<void> {
    for (let [round, isBusy] = [0, true]; isBusy; round++) {
      assert.ok(round < ROUNDS_MAX, 'The sidecars never become idle');
      isBusy = false;
      for (const site of sites.length > 0 ? sites : this.sites)
        if (await site.step(...STEPS)) isBusy = true;
    }
  }

  /**
   * Runs the sidecars until they are idle. Then asserts that every table is still being replicated
   * and that all sites have the same data.
   */
  async converge(): Promise<void> {
    await this.settle();
    for (const { status } of this.sites)
      assert.deepEqual([status.stopped, status.pending_rows], [{}, 0]);
    const [first, ...others] = this.sites.map(({ app }) => contentOf(app));
    for (const other of others) assert.deepEqual(other, first);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const site of this.sites) {
      site.crash();
      site.app.close();
    }
    await this.cluster[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true });
  }
}
