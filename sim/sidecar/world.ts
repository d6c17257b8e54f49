// Runs applications and their sidecars step by step, for handwritten scenarios. The caller controls
// the order of steps, the clocks and the failures.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Clock } from '../../src/base/pure/clock.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { nodeShards } from '../../src/programs/sidecar/cluster/node-shards.ts';
import type { Shards } from '../../src/programs/sidecar/cluster/shards.ts';
import { decodeWork } from '../../src/sqlite/request/decode.ts';
import { encodeWork } from '../../src/sqlite/request/encode.ts';
import { TestCluster } from '../../test/cluster/nodes.ts';
import { contentOf } from '../../test/sidecar/content.ts';
import { Site, STEPS } from './site.ts';

/** If the sidecars are still busy after this many rounds, they are considered livelocked. */
const ROUNDS_MAX = 300;

/** A set of simulated machines (sites) whose sidecars replicate through a one-node cluster. */
export class World implements AsyncDisposable {
  readonly sites: Site[] = [];
  readonly cluster: TestCluster;
  readonly shards: Shards;
  nowMs = 1_800_000_000_000;
  readonly #directory = mkdtempSync(join(tmpdir(), 'quorlite-sites-'));
  /** Its wall clock moves only with `nowMs`, and its timers fire at once. */
  readonly #clock: Clock = {
    now: () => SYSTEM_CLOCK.now(),
    calendar: () => this.nowMs,
    after: (_, fire) => SYSTEM_CLOCK.after(0, fire),
    defer: (run) => SYSTEM_CLOCK.defer(run),
    soon: (run) => SYSTEM_CLOCK.soon(run),
  };

  constructor(cluster: TestCluster, count: number) {
    this.cluster = cluster;
    this.shards = {
      ...nodeShards(cluster.node(0).databases, { count, sink: null }),
      members: () => Promise.resolve(this.sites.map(({ node }) => ({ id: node, version: '' }))),
    };
  }

  static async start(shards = 1): Promise<World> {
    return new World(await TestCluster.start(1, { keepsChanges: true }), shards);
  }

  /** Adds a simulated machine, and runs `sql` to initialize its database. */
  add(sql = '', clock: Clock = this.#clock): Site {
    const node = String.fromCharCode(97 + this.sites.length);
    const path = join(this.#directory, `${node}.db`);
    const site = new Site({ path, node, shards: this.shards, clock });
    this.sites.push(site);
    site.app.exec(sql);
    return site;
  }

  /** Adds two sites initialized with `sql`, and runs them until they converge. */
  async pair(sql: string, options: Site['options'] = {}): Promise<readonly [Site, Site]> {
    const sites = [this.add(sql), this.add(sql)] as const;
    for (const site of sites) site.options = options;
    await this.converge();
    return sites;
  }

  /** Gives a term to a site, as its supervisor would. All sites need `hasCommand`. */
  async activate(site: Site, term = 1): Promise<void> {
    const { succession } = site.sidecar;
    const hosts = this.sites.map(({ node }) => node);
    // The first check ends the time in which all nodes write.
    await Promise.allSettled([succession.ask({ kind: 'check', hosts }), this.settle()]);
    // This world has one node and no supervisor, so its shards name no term.
    site.shards.execute = ({ work, ...request }) => {
      const decoded = decodeWork(work) ?? assert.fail();
      return this.shards.execute({
        ...request,
        work: encodeWork({ ...decoded, writer: undefined }),
      });
    };
    await Promise.all([succession.ask({ kind: 'begin', term }), this.settle()]);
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
    for (const site of this.sites) site.close();
    await this.cluster[Symbol.asyncDispose]();
    rmSync(this.#directory, { recursive: true });
  }
}
