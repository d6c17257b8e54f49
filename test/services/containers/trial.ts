/** Takes applications in containers through faults. `FAULTS=lose,restore` makes a short run. */

import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import { faultsToRun } from '../faults.ts';
import { ApplicationClients } from '../volumes/clients.ts';
import { type EngineCluster, urlOf } from './cluster.ts';
import { type ImageApplication, SHOP } from './images.ts';
import type { EngineMachine } from './machine.ts';
import { checkOneWriter, checkRecords } from './writers.ts';

const ALL_FAULTS = 'move,cut,lose,restore,drain,lose,lose,kill,lose,roll,cut,lose,reboot';
const FAULTS = process.env.FAULTS?.split(',') ?? faultsToRun(ALL_FAULTS.split(','));

/** The pause between the actions of an application that a fault should not touch. */
const NEIGHBOUR_PAUSE_MS = { fault: 4000, restore: 200 };

/** Shell commands of whatever decides where the containers run. */
export interface Orchestration {
  /** Replaces this machine's containers by new ones elsewhere, as a deployment does. */
  readonly move: string;
  /** Keeps all containers away from this machine, until `resume`. */
  readonly drain: string;
  readonly resume: string;
  /** Succeeds if this machine can take containers. */
  readonly ready: string;
}

/** An application, and where it serves. */
interface Deployment {
  readonly application: ImageApplication;
  readonly clients: ApplicationClients;
  machine: EngineMachine;
  /** How many of the acknowledged actions have been checked. */
  checked: number;
}

/** Runs the faults against the applications of the cluster, which must be starting. */
export async function runTrial(
  cluster: EngineCluster,
  orchestration: Orchestration,
): Promise<void> {
  const deployments: Deployment[] = [];
  for (const application of cluster.plan.applications) {
    const machine = await cluster.serving(application);
    await application.setUp?.(urlOf(application, machine));
    const clients = new ApplicationClients(application.actions);
    deployments.push({ application, clients, machine, checked: 0 });
  }
  const trial = new ContainerTrial(cluster, orchestration, deployments);
  for (const [at, fault] of FAULTS.entries())
    await trial.inflict(fault, deployments[at % deployments.length].machine);
  for (const deployment of deployments) await trial.inspect(deployment);
}

/** Checks an application's files, and the records of probe.py that no restore has `undone`. */
export async function inspectVolume(
  cluster: EngineCluster,
  { name, databases, inspect = 'true' }: ImageApplication,
  undone: ReadonlySet<string>,
): Promise<void> {
  const machine = await cluster.holderOf(name);
  const inVolume = (command: string): Promise<string> =>
    machine.sh(`cd /run/quorlite-mounts/${name}.* || cd /mnt/${name}; SUDO_UID=1000 ${command}`);
  for (const path of Object.values(databases)) {
    const command = `sqlite3 -readonly -cmd '.timeout 60000' ${path} 'PRAGMA integrity_check'`;
    assert.equal(await inVolume(command), 'ok');
  }
  await inVolume(inspect);
  const writes = cluster.writesTo(name);
  checkOneWriter(writes);
  checkRecords(
    writes.filter(({ record }) => !undone.has(record)),
    await inVolume('cat writers'),
  );
  const mounts = new Set(writes.map(({ writer }) => writer)).size;
  cluster.report(`${name} has ${writes.length} records of ${mounts} mounts`);
}

class ContainerTrial {
  readonly #cluster: EngineCluster;
  readonly #orchestration: Orchestration;
  readonly #deployments: readonly Deployment[];
  /** The records of probe.py that a restore may have taken back. */
  readonly #undone = new Set<string>();
  #sent = 0;

  constructor(
    cluster: EngineCluster,
    orchestration: Orchestration,
    deployments: readonly Deployment[],
  ) {
    this.#cluster = cluster;
    this.#orchestration = orchestration;
    this.#deployments = deployments;
  }

  async inflict(fault: string, victim: EngineMachine): Promise<void> {
    const cluster = this.#cluster;
    switch (fault) {
      case 'lose':
        await this.#underLoad(fault, [victim], async () => {
          // A machine without power closes no connection.
          cluster.cutOff(victim);
          await victim.kill();
          await this.#locate(victim);
        });
        cluster.heal();
        await victim.boot();
        break;
      case 'cut':
        await this.#underLoad(fault, [victim], async () => {
          cluster.cutOff(victim);
          await this.#locate(victim);
        });
        cluster.heal();
        break;
      case 'move':
      case 'drain':
        await this.#underLoad(fault, [victim], () =>
          victim.sh(this.#orchestration[fault]).then(() => this.#locate(victim)),
        );
        await victim.sh(this.#orchestration.resume);
        break;
      case 'kill':
        await this.#underLoad(fault, [victim], () => victim.killNode().then(() => this.#locate()));
        break;
      case 'roll':
        for (const machine of cluster.machines) await this.#restartNode(machine);
        break;
      case 'reboot':
        await this.#underLoad(fault, cluster.machines, async () => {
          await Promise.all(cluster.machines.map((machine) => machine.kill()));
          await Promise.all(cluster.machines.map((machine) => machine.boot()));
          await this.#locate();
        });
        break;
      case 'restore':
        await this.#restoreShop();
        break;
      default:
        assert.fail(`Unknown fault: ${fault}`);
    }
    await this.#settle();
  }

  /** Checks all that was ever acknowledged, the files, and the records of probe.py. */
  async inspect({ application, clients, machine }: Deployment): Promise<void> {
    assert.deepEqual(await clients.lost(urlOf(application, machine), 0), []);
    this.#cluster.note(`${application.name} has all ${clients.acknowledged.length} actions`);
    await inspectVolume(this.#cluster, application, this.#undone);
  }

  async #restartNode(machine: EngineMachine): Promise<void> {
    await this.#underLoad('restart', [machine], async () => {
      await machine.sh('systemctl restart quorlite');
      await this.#locate();
    });
    await this.#settle();
  }

  /** Begins `fault` while all kinds of action run on the victims. */
  async #underLoad(
    name: string,
    victims: readonly EngineMachine[],
    fault: () => Promise<void>,
  ): Promise<void> {
    const struck = this.#deployments.filter(({ machine }) => victims.includes(machine));
    const busy = struck.map(() => Promise.withResolvers<void>());
    const inflicted = Promise.all(busy.map(({ promise }) => promise)).then(async () => {
      const names = struck.map(({ application }) => application.name);
      this.#cluster.note(`${name} ${victims.map(({ id }) => id).join()} with [${names.join()}]`);
      await this.#amongNeighbours(struck, NEIGHBOUR_PAUSE_MS.fault, fault);
    });
    const loads = struck.map(({ application, clients, machine }, at) =>
      clients.during(urlOf(application, machine), () => {
        busy[at].resolve();
        return inflicted;
      }),
    );
    await Promise.all([inflicted, ...loads]);
  }

  /** Uses the other applications until `fault` has ended, and returns their failures. */
  async #amongNeighbours(
    struck: readonly Deployment[],
    pauseMs: number,
    fault: () => Promise<void>,
  ): Promise<string[]> {
    const ended = new AbortController();
    const failures: string[] = [];
    const sentBefore = this.#sent;
    const use = async ({ application, clients, machine }: Deployment): Promise<void> => {
      const actions = Object.entries(application.actions);
      while (!ended.signal.aborted) {
        const [kind, action] = actions[clients.acknowledged.length % actions.length];
        const name = `neighbour-${this.#sent++}-end`;
        await action(urlOf(application, machine), name).then(
          (check) => clients.acknowledged.push({ kind, name, check }),
          (error: unknown) => failures.push(String(error)),
        );
        await delay(pauseMs);
      }
    };
    const neighbours = this.#deployments.filter((one) => !struck.includes(one)).map(use);
    const beganMs = performance.now();
    await fault().finally(() => ended.abort());
    const seconds = Math.round((performance.now() - beganMs) / 1000);
    await Promise.all(neighbours);
    this.#cluster.note(
      `  all serve after ${seconds} s; ${failures.length} of ${this.#sent - sentBefore} ` +
        `actions of neighbours failed ${failures.slice(0, 1).join()}`,
    );
    return failures;
  }

  async #restoreShop(): Promise<void> {
    const struck = this.#deployments.filter(({ application }) => application.name === SHOP.name);
    const [{ machine }] = struck;
    await delay(1000);
    const at = new Date();
    await delay(1000);
    const hasMistake = await SHOP.actions.row(urlOf(SHOP, machine), 'mistake');
    const writer = this.#cluster.writesTo(SHOP.name).at(-1)?.writer;
    this.#cluster.note('restore [shop]');
    const failures = await this.#amongNeighbours(struck, NEIGHBOUR_PAUSE_MS.restore, async () => {
      await machine.sh(`quorlite volume restore --volume shop --at ${at.toISOString()}`);
      await this.#cluster.holderOf(SHOP.name);
      await this.#locate();
    });
    assert.deepEqual(failures, []);
    await assert.rejects(hasMistake(urlOf(SHOP, struck[0].machine)), /lacks mistake/);
    for (const write of this.#cluster.writesTo(SHOP.name))
      if (write.writer === writer && write.endedMs >= at.getTime()) this.#undone.add(write.record);
  }

  async #locate(excluded?: EngineMachine): Promise<void> {
    await Promise.all(
      this.#deployments.map(async (one) => {
        one.machine = await this.#cluster.serving(one.application, excluded);
      }),
    );
  }

  /** Checks the latest actions now, because a later one could hide the loss of a setting. */
  async #settle(): Promise<void> {
    await this.#cluster.ready();
    for (const host of this.#cluster.hosts) await host.until(this.#orchestration.ready);
    // This wait lets probe.py write on each holder.
    await Promise.all(
      this.#deployments.map(({ application }) => this.#cluster.holderOf(application.name)),
    );
    await this.#locate();
    for (const deployment of this.#deployments) {
      const { application, clients, machine, checked } = deployment;
      assert.deepEqual(await clients.lost(urlOf(application, machine), checked), []);
      deployment.checked = clients.acknowledged.length;
    }
  }
}
