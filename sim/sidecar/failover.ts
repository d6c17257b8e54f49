// Simulates sidecars that run the application on one node at a time, with the supervisor of
// production. `lines.ts` judges the files.

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import type {
  ApplicationInstance,
  Supervision,
} from '../../src/application/supervisor/supervisor.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { AssembledNode } from '../../src/node/assemble.ts';
import { stepsOf } from '../../src/programs/sidecar/active/supervision.ts';
import { KEPT_MS } from '../../src/programs/sidecar/pruning.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { Faults } from '../cluster/faults.ts';
import type { Machine } from '../cluster/machine.ts';
import type { World } from '../cluster/world.ts';
import type { Draw } from '../common/random.ts';
import { Application, SCHEMA } from './application.ts';
import { Host } from './host.ts';
import { GENERATE, Lines } from './lines.ts';
import { type Site, STEPS } from './site.ts';

/** How long after the faults one copy must run, and all files must be at rest. */
const SOON_MS = 60_000;

const FIRST = `${SCHEMA}; CREATE TABLE journal (n INTEGER PRIMARY KEY);
  CREATE TABLE one (id INTEGER PRIMARY KEY, v); CREATE TABLE two (id INTEGER PRIMARY KEY, v, w);
  INSERT INTO one VALUES (1, 1), (2, 1); INSERT INTO two VALUES (1, 2, 3)`;

/** A copy of the application, which writes until it is stopped or its machine fails. */
interface Started {
  readonly host: Host;
  readonly node: AssembledNode;
  readonly exit: (code: number) => void;
  isRunning: boolean;
}

type Trait = 'skew' | 'shortHistory' | 'migrations' | 'days' | 'strays' | 'parts' | 'restores';

/** What a script begins with: one copy runs, and all files are equal. */
export interface FailoverScene {
  readonly failover: Failover;
  readonly world: World;
  readonly active: Host;
  readonly standby: Host;
}

/** Takes the place of the random writes and faults. */
export type FailoverScript = (scene: FailoverScene) => Promise<void>;

/** One run. */
export class Failover {
  readonly hosts: Host[] = [];
  readonly lines: Lines = new Lines(FIRST);
  readonly #world: World;
  readonly #folder: string;
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #application: Application;
  readonly #has: Readonly<Record<Trait, boolean>>;
  readonly #copies: Started[] = [];
  /** The processes that supervise, each with what asks it to hand over. */
  readonly #supervising = new Map<AssembledNode, AbortController>();
  /** The sites with a write that their sidecar has not yet withdrawn. */
  readonly #strayed = new Set<Site>();
  readonly #failure = Promise.withResolvers<never>();
  #isMoving = false;
  #isOver = false;

  constructor(cluster: Cluster, folder: string) {
    const { world } = cluster;
    const draw = world.drawFor('history');
    [this.#world, this.#folder, this.#draw] = [world, folder, draw];
    this.#cluster = cluster;
    this.#application = new Application(world.drawFor('application'));
    const isCalm = world.plan.faults.length === 0;
    const parts = world.plan.isScripted === true || draw.percent(30);
    this.#has = {
      skew: draw.percent(33),
      shortHistory: draw.percent(30),
      migrations: draw.percent(85),
      days: draw.percent(20),
      strays: !isCalm && draw.percent(50),
      parts,
      restores: !isCalm && !parts && draw.percent(25),
    };
  }

  async run(script?: FailoverScript): Promise<void> {
    using _ = this.lines;
    try {
      await Promise.race([this.#tell(script), this.#failure.promise]);
    } finally {
      this.#isOver = true;
    }
  }

  /** Ends the supervision on all other nodes, and waits until this one runs a copy. */
  async moveTo({ site, machine }: Host): Promise<void> {
    this.#isMoving = true;
    for (const [node, stopping] of this.#supervising)
      if (node !== machine.running?.node) stopping.abort();
    const look = (): string | null =>
      this.#running.some(({ host }) => host.site === site) ? null : `${site.node} runs no copy`;
    assert.equal(await this.#world.eventually(SOON_MS, look), null);
  }

  /** A node that has only a copy of the rows must be able to continue, with new keys. */
  async moveToNewNode(): Promise<void> {
    const host = this.#add(this.#cluster.add('replica'));
    const { site } = host;
    site.skippedMs = this.hosts[0]?.site.skippedMs ?? 0;
    await this.#rest();
    await this.moveTo(host);
    this.lines.write(site, `${GENERATE} ${this.#application.token()})`);
  }

  /** Allows all steps, and checks the files at rest. Returns how many transactions are not kept. */
  async countSaved(): Promise<number> {
    for (const host of this.hosts) host.skips = null;
    await this.#rest();
    return this.lines.checkEnd(this.hosts.map(({ site }) => site));
  }

  /** Takes a backup of a file, or puts it back while the machine is off. */
  backUpOrRestore(host: Host): void {
    const { site, machine } = host;
    if (host.backup === null || host.isStepping) {
      host.backup = `${site.path}.backup`;
      rmSync(host.backup, { force: true });
      site.app.exec(`VACUUM INTO '${host.backup}'`);
      return;
    }
    this.#world.count('restored files');
    this.#world.note('fault', `restores ${site.node}`);
    machine.crash('kill');
    site.replace(host.backup);
    host.backup = null;
    this.lines.onRestore(site);
    machine.start();
  }

  async #tell(script: FailoverScript | undefined): Promise<void> {
    const [world, draw] = [this.#world, this.#draw];
    world.isWorking = false;
    const hosts = this.#cluster.machines.map((machine) => this.#add(machine));
    draw.pick(hosts).site.app.exec(FIRST);
    await this.#rest();
    if (script === undefined) return this.#workUnderFaults();
    const active = must(this.#running[0], () => 'No copy runs').host;
    const standby = draw.pick(hosts.filter((one) => one !== active));
    await script({ failover: this, world, active, standby });
  }

  async #workUnderFaults(): Promise<void> {
    const { hosts } = this;
    const world = this.#world;
    const draw = this.#draw;
    world.isWorking = true;
    const faults = new Faults(this.#cluster);
    for (const end = world.now + world.plan.workMs; world.now < end; this.#disturb())
      await world.sleep(draw.exponential(400));
    world.isWorking = false;
    await faults.repairAll();
    await this.#rest();
    for (const { late } of hosts) await Promise.allSettled(late.map((deliver) => deliver()));
    await this.moveToNewNode();
    if ((await this.countSaved()) > 0) world.count('runs with saved transactions');
    if (world.plan.faults.length > 0) return;
    world.count('runs with handovers only');
    for (const { site } of hosts)
      assert.equal(site.status.conflicts, 0, `${site.node} saves a row`);
  }

  #add(machine: Machine): Host {
    const world = this.#world;
    const host = new Host({
      world,
      machine,
      path: join(this.#folder, `${machine.id}.db`),
      // A cluster whose nodes have all written before may have several shards.
      count: world.plan.seed % 7 === 0 ? 2 : 1,
      losesHistory: this.#has.shortHistory,
      delaysRequests: !this.#has.days,
    });
    host.site.options = { hasCommand: true, transactionRows: this.#has.parts ? 8 : 100_000 };
    this.hosts.push(host);
    this.#replicate(host).catch(this.#failure.reject);
    return host;
  }

  async #replicate(host: Host): Promise<void> {
    const [world, draw] = [this.#world, this.#draw];
    const { site, machine } = host;
    let judged = '';
    for (let isBusy = true; !this.#isOver; await world.sleep(this.#pauseMs(isBusy))) {
      const node = machine.running?.node;
      const isPartial = world.isWorking && draw.percent(40);
      isBusy = await (isPartial
        ? host.step(draw.pick([...STEPS, 'connect']))
        : host.step(...STEPS));
      if (this.#isOver || node === undefined || node !== machine.running?.node) continue;
      if (!this.#supervising.has(node)) this.#supervise(host, node).catch(this.#failure.reject);
      const { replica, succession } = site.sidecar;
      const isWithin = succession.term !== null && succession.head?.isWhole === false;
      if (isWithin && world.isWorking && world.plan.faults.length > 0 && draw.percent(20)) {
        world.count('failures within a transaction');
        this.#fail(machine);
      }
      if (replica.checkSchema() && !replica.log.observe()) this.#strayed.delete(site);
      // The version changes with each commit of the sidecar.
      const version = String(site.rows('PRAGMA data_version'));
      if (version === judged || !this.#isLevel(site)) continue;
      judged = version;
      this.lines.checkKept(site);
      world.count('standby files judged');
    }
  }

  #pauseMs(isBusy: boolean): number {
    return this.#draw.exponential(isBusy ? 40 : 200);
  }

  #isLevel(site: Site): boolean {
    if (site.sidecar.replica.role !== 'standby' || this.#strayed.has(site)) return false;
    return site.sidecar.isReady && ['replicating', 'scanning'].includes(site.status.state);
  }

  async #supervise(host: Host, node: AssembledNode): Promise<void> {
    const { machine, site } = host;
    const { sidecar } = site;
    const stopping = new AbortController();
    this.#supervising.set(node, stopping);
    /** Continues inside the process, and never if that has died. */
    const resume = async (): Promise<void> => {
      await machine.ask(() => Promise.resolve());
      if (machine.running?.node !== node || this.#isOver) await new Promise(() => {});
    };
    let term = 0;
    const steps = stepsOf({
      ask: async (request) => {
        if (request.kind === 'begin') ({ term } = request);
        try {
          await sidecar.succession.ask(request);
        } finally {
          await resume();
        }
      },
      left: async () => {
        while (sidecar.succession.term === term && !this.#isOver) await this.#world.sleep(100);
        await resume();
      },
      start: () => Promise.resolve(this.#start(host, node, term)),
    });
    const limits = { runsEverywhere: false, cutOffMs: 3000, stopMs: 300, restarts: Infinity };
    const supervision: Supervision = { ...steps, ...limits };
    const outcome = await machine.ask(async ({ node: { application } }) => {
      await application.share();
      return await application.supervise(supervision, stopping.signal);
    });
    if (outcome.kind === 'error') throw outcome.error;
    if (!stopping.signal.aborted || this.#isMoving || machine.running?.node !== node) return;
    await machine.stop();
    machine.start();
  }

  #start(host: Host, node: AssembledNode, term: number): ApplicationInstance {
    const world = this.#world;
    const { machine, site } = host;
    world.note(machine.id, `starts copy ${term}`);
    world.count('application started');
    this.lines.onStart(site, term);
    const { promise: exited, resolve } = Promise.withResolvers<number>();
    const exit = (code: number): void => {
      copy.isRunning = false;
      if (machine.running?.node === node) void machine.ask(() => Promise.resolve(resolve(code)));
    };
    const copy = { host, node, exit, isRunning: true };
    this.#copies.push(copy);
    this.#write(copy).catch(this.#failure.reject);
    const stop = (graceMs: number): void =>
      void world.sleep(this.#draw.below(graceMs + 1)).then(() => exit(0));
    return { exited, stop };
  }

  get #running(): readonly Started[] {
    return this.#copies.filter(
      (one) => one.isRunning && one.host.machine.running?.node === one.node,
    );
  }

  async #write(copy: Started): Promise<void> {
    const [world, draw] = [this.#world, this.#draw];
    const { site } = copy.host;
    for (
      ;
      this.#running.includes(copy) && !this.#isOver;
      await world.sleep(draw.exponential(120))
    ) {
      if (!world.isWorking) continue;
      // A deposed copy may still run when its sidecar has begun to change the file.
      const isStray = site.sidecar.replica.role === 'standby';
      if (isStray) this.#stray(site);
      else world.note(site.node, this.lines.write(site, this.#statement(site)));
    }
  }

  #statement(site: Site): string {
    const [draw, application] = [this.#draw, this.#application];
    const kind = draw.below(100);
    this.#world.count('transactions');
    if (kind < 10 && this.#has.migrations) {
      this.#world.count('migrations');
      this.#aimAt(site);
      return kind < 6 ? application.migration(site) : application.soleMigration(site);
    }
    if (kind < 25) return `${GENERATE} ${application.token()})`;
    if (kind < 32) return 'DELETE FROM auto WHERE id = (SELECT max(id) FROM auto)';
    if (kind < 50) return application.referring();
    return application.statement(site);
  }

  /** Writes to a standby's file, if it has the tables that the model reads. */
  #stray(site: Site): void {
    const tables = "SELECT 1 FROM sqlite_schema WHERE name IN ('journal', 'plain', 'one', 'two')";
    if (site.rows(tables).length < 4) return;
    this.#strayed.add(site);
    this.#world.count('writes to a standby');
    this.#world.note(site.node, `stray ${this.lines.write(site, this.#statement(site), true)}`);
  }

  #disturb(): void {
    const [world, draw, has] = [this.#world, this.#draw, this.#has];
    const [kind, host, copy] = [draw.below(100), draw.pick(this.hosts), this.#running.at(-1)];
    const { site } = host;
    const isCalm = world.plan.faults.length === 0;
    if (kind < 3 && has.skew) site.skewMs = draw.below(20_000) - 10_000;
    else if (kind < 6 && has.days) for (const one of this.hosts) one.site.skippedMs += KEPT_MS;
    else if (kind < 20 && has.strays && site.isStandby) this.#stray(site);
    else if (kind < 25 && has.restores) this.backUpOrRestore(host);
    else if (kind < 40)
      void host.late
        .shift()?.()
        .catch(() => {});
    else if (copy === undefined) return;
    else if (kind < 44) copy.exit(1);
    else if (kind < (isCalm ? 60 : 48)) this.#supervising.get(copy.node)?.abort();
    else if (kind < 56) this.#fail(copy.host.machine);
  }

  /** Sometimes lets a machine fail while its sidecar sends a migration. */
  #aimAt(site: Site): void {
    const [world, draw] = [this.#world, this.#draw];
    const copy = this.#running.find(({ host }) => host.site === site);
    if (copy === undefined || world.plan.faults.length === 0 || !draw.percent(30)) return;
    world.clock.after(draw.below(400), () => {
      if (!world.isWorking) return;
      world.count('failures after a migration');
      this.#fail(copy.host.machine);
    });
  }

  /** Kills the active machine's process, or cuts it off. */
  #fail(machine: Machine): void {
    const [world, draw] = [this.#world, this.#draw];
    const { network } = world;
    const links = this.#cluster.machines.flatMap(({ number }) =>
      number === machine.number
        ? []
        : [[number, machine.number] as const, [machine.number, number] as const],
    );
    const isCut = draw.percent(30);
    world.count(isCut ? 'active node cut off' : 'active node killed');
    world.note('fault', `${isCut ? 'cuts' : 'kills'} ${machine.id}`);
    if (isCut) for (const [from, to] of links) network.conditions.cut(from, to);
    else machine.crash('kill');
    world.clock.after(draw.pick([10, 500, 4000]), () => {
      if (isCut) for (const [from, to] of links) network.conditions.heal(from, to);
      else machine.start();
    });
  }

  /** Waits until one copy runs, and all other files have what its own has. */
  async #rest(): Promise<void> {
    const look = (): string | null => {
      const [copy, other] = this.#running;
      if (copy === undefined || other !== undefined) return 'not exactly one copy runs';
      if (!copy.node.application.isActive) return 'the node of the copy is not active';
      const last = (site: Site): string => String(site.rows('SELECT max(n) FROM journal'));
      for (const { site, machine } of this.hosts) {
        const isActive = site === copy.host.site;
        if (machine.running === null || !site.sidecar.isReady) return `${site.node} is not ready`;
        if (!isActive && !this.#isLevel(site)) return `${site.node} is not level`;
        if (last(site) !== last(copy.host.site)) return `${site.node} is behind`;
        if (site.status.pending_rows > 0) return `${site.node} has unsent rows`;
      }
      return null;
    };
    for (let round = 0; round < 2; round++) {
      assert.equal(await this.#world.eventually(SOON_MS, look), null);
      if (round === 0) await this.#world.sleep(1500);
    }
  }
}
