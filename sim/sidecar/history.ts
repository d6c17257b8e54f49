// Simulates three applications, their sidecars and their whole nodes, under random writes and
// faults.

import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { KEPT_MS } from '../../src/programs/sidecar/pruning.ts';
import { contentOf } from '../../test/sidecar/content.ts';
import { Cluster } from '../cluster/cluster.ts';
import { drawMixed } from '../cluster/draw-plan.ts';
import { Faults } from '../cluster/faults.ts';
import type { Machine } from '../cluster/machine.ts';
import { FAULT_KINDS, type FaultKind, type Plan } from '../cluster/plan.ts';
import { World } from '../cluster/world.ts';
import { banNondeterminism } from '../common/globals.ts';
import { type Draw, Randomness, STREAM } from '../common/random.ts';
import { Application, SCHEMA } from './application.ts';
import { Failover } from './failover.ts';
import { Host } from './host.ts';
import { STEPS } from './site.ts';

const WORK_MS = 20_000;

/** If the sidecars are still busy after this many rounds, they are considered livelocked. */
const ROUNDS_MAX = 400;

/** These faults add or remove machines, but each of the three has an application until the end. */
const CHANGES_MEMBERS = new Set<FaultKind>(['add', 'remove', 'bad-journal', 'bad-page']);

const FAULTS = FAULT_KINDS.filter((kind) => !CHANGES_MEMBERS.has(kind));

/** The result of a run. */
export interface Outcome {
  /** How often each kind of event occurred. */
  readonly counts: Readonly<Record<string, number>>;
  /** A hash of the trace. */
  readonly hash: number;
}

/** Whether the sidecars of a seed run the application, so that one node writes at a time. */
export function hasCommand(seed: number): boolean {
  return seed % 2 === 0;
}

/**
 * Runs the simulation for a seed. Throws if an invariant of sim/sidecar/README.md is broken.
 */
export async function runHistory(
  seed: number,
  print: ((line: string) => void) | null = null,
): Promise<Outcome> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-sites-'));
  const world = new World(planOf(seed), print);
  const ban = banNondeterminism();
  const history = new (hasCommand(seed) ? Failover : History)(new Cluster(world), folder.path);
  try {
    await world.run(history.run());
  } finally {
    ban.lift();
    for (const { site } of history.hosts) site.close();
  }
  assert.deepEqual(world.violations, []);
  return { counts: world.counts, hash: world.hash };
}

function planOf(seed: number): Plan {
  const draw = new Randomness(seed).stream(STREAM.plan, 1);
  const faults = Array.from({ length: seed % 10 === 0 ? 0 : draw.between(1, 6) }, () => ({
    atMs: draw.below(WORK_MS),
    kind: draw.pick(FAULTS),
    forMs: draw.pick([100, 1000, 3000, 8000]),
    node: draw.below(60),
    other: draw.below(60),
  }));
  const roles = ['voter', 'voter', 'voter'] as const;
  return {
    ...drawMixed(seed, new Randomness(seed).stream(STREAM.plan, 0)),
    roles,
    workMs: WORK_MS,
    faults,
    ambushes: [],
    aim: null,
    application: null,
    hasArchive: false,
  };
}

class History {
  readonly hosts: Host[] = [];
  readonly #world: World;
  readonly #folder: string;
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #application: Application;
  readonly #has: Readonly<Record<'skew' | 'shortHistory' | 'migrations' | 'days', boolean>>;

  constructor(cluster: Cluster, folder: string) {
    const { world } = cluster;
    const draw = world.drawFor('history');
    [this.#world, this.#folder, this.#draw] = [world, folder, draw];
    this.#cluster = cluster;
    this.#application = new Application(world.drawFor('application'));
    this.#has = {
      skew: draw.percent(33),
      shortHistory: draw.percent(40),
      migrations: draw.percent(50),
      days: draw.percent(25),
    };
  }

  async run(): Promise<void> {
    const world = this.#world;
    const hosts = this.#cluster.machines.map((machine) => this.#add(machine));
    for (const { site } of hosts.slice(0, 2)) site.app.exec(SCHEMA);
    world.isWorking = false;
    await this.#converge();
    world.isWorking = true;
    const faults = new Faults(this.#cluster);
    const end = world.sleep(WORK_MS).then(() => (world.isWorking = false));
    await Promise.all([
      end.then(() => faults.repairAll()),
      ...hosts.flatMap((host) => [this.#write(host), this.#replicate(host)]),
    ]);
    await this.#converge();
    for (const { late, site } of hosts) {
      await Promise.allSettled(late.map((deliver) => deliver()));
      site.crash();
    }
    const fresh = this.#add(this.#cluster.add('replica'));
    fresh.site.skippedMs = hosts[0]?.site.skippedMs ?? 0;
    await this.#converge();
    if (this.#application.checkEnd([fresh.site, ...hosts.map(({ site }) => site)]) > 0)
      world.count('runs with saved values');
    if (fresh.site.sidecar.settings.pruned > 0) world.count('runs with pruning');
  }

  #add(machine: Machine): Host {
    const world = this.#world;
    const host = new Host({
      world,
      machine,
      path: join(this.#folder, `${machine.id}.db`),
      count: world.plan.seed % 3 === 0 ? 3 : 1,
      losesHistory: this.#has.shortHistory,
      // Pruning relies on no request being a day late.
      delaysRequests: !this.#has.days,
    });
    // The applications write little, so only a small limit divides what a sidecar applies.
    if (world.plan.seed % 4 === 3) host.site.options = { transactionRows: 4 };
    this.hosts.push(host);
    return host;
  }

  async #write({ site, late }: Host): Promise<void> {
    const [world, draw] = [this.#world, this.#draw];
    for (; world.isWorking; await world.sleep(draw.exponential(250))) {
      const kind = draw.below(100);
      if (kind < 2 && this.#has.skew) {
        world.count('clock jumps');
        site.skewMs = draw.below(20_000) - 10_000;
      } else if (kind < 5 && this.#has.days)
        for (const host of this.hosts) host.site.skippedMs += KEPT_MS;
      else if (kind < 15 && this.#has.migrations && site.node === 'n1') {
        world.count('migrations');
        world.note(site.node, this.#application.migrate(site));
      } else if (kind < 18)
        void late
          .shift()?.()
          .catch(() => {});
      else world.note(site.node, this.#application.write(site));
    }
  }

  async #replicate(host: Host): Promise<void> {
    const [world, draw] = [this.#world, this.#draw];
    const { site } = host;
    for (; world.isWorking; await world.sleep(draw.exponential(100))) {
      const kind = draw.below(100);
      if (kind === 0) {
        world.count('sidecar crashes');
        site.crash();
      } else await (kind < 40 ? host.step(...STEPS) : host.step(draw.pick([...STEPS, 'connect'])));
      this.#application.checkMigrations(site);
      const mayBeUnordered = this.#has.shortHistory || site.warnings.join().includes('in part');
      if (!mayBeUnordered) this.#application.checkOrder(site);
    }
  }

  /** Runs the sidecars until they are idle twice in a row, and asserts that the files are equal. */
  async #converge(): Promise<void> {
    for (let [round, idle] = [0, 0]; idle < 2; round++) {
      assert.ok(round < ROUNDS_MAX, 'The sidecars never become idle');
      await this.#world.sleep(idle === 0 ? 100 : 3000);
      const steps = idle === 1 ? (['connect', ...STEPS] as const) : STEPS;
      const busy = await Promise.all(this.hosts.map((host) => host.step(...steps)));
      idle = busy.includes(true) ? 0 : idle + 1;
    }
    const sites = this.hosts.map(({ site }) => site);
    for (const { status } of sites)
      assert.deepEqual([status.stopped, status.pending_rows], [{}, 0]);
    const [first, ...others] = sites.map(({ app }) => contentOf(app));
    for (const other of others) assert.deepEqual(other, first);
  }
}
