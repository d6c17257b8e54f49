import { must } from '../../../src/base/pure/assert.ts';
import { HttpApi } from '../../services/volumes/application.ts';
import { eventually } from '../waiting.ts';
import { HISTORY_MS } from '../workloads/databases.ts';
import { AgeingApplication } from './application.ts';
import { type AgeingMachine, NODE_URL } from './machine.ts';
import { type MachineId, type ScheduledStep, STEADY_MACHINE, VOLUME_PLANS } from './plan.ts';
import type { Recording } from './recording.ts';

interface ListedDatabases {
  readonly databases: readonly { name: string; settings: { historyMs: number } }[];
}

/** The operator and scheduler of the machines. Call `start`, then `perform`, then `finish`. */
export class AgeingCluster {
  readonly machines: readonly AgeingMachine[];
  readonly #recording: Recording;
  readonly #applications: AgeingApplication[] = [];
  readonly #runs: Promise<void>[] = [];
  readonly #api = new HttpApi();
  #backups = 0;

  constructor(machines: readonly AgeingMachine[], recording: Recording) {
    this.machines = machines;
    this.#recording = recording;
  }

  machine(id: MachineId): AgeingMachine {
    const found = this.machines.find((one) => one.id === id);
    return must(found, () => `There is no machine ${id}`);
  }

  /** Resolves when every volume has its first record, and a short history. */
  async start(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.start()));
    for (const plan of VOLUME_PLANS) {
      await this.#post('/volumes/create', { volume: plan.name, durability: plan.durability });
      const application = new AgeingApplication(plan, this.machine(plan.home), this.#recording);
      this.#applications.push(application);
      this.#runs.push(application.run());
      await eventually(`the first record of ${plan.name}`, () => application.acknowledged > 0);
    }
    await this.#shortenHistories();
  }

  /** Resolves when the step is done, and all applications run. */
  async perform(step: ScheduledStep): Promise<void> {
    switch (step.kind) {
      case 'kill':
        this.#evacuate(step.machine);
        await this.machine(step.machine).kill();
        break;
      case 'stop':
        this.#evacuate(step.machine);
        await this.#recording.attempt(`drain ${step.machine}`, () => this.#untilPlaced());
        await this.machine(step.machine).stop();
        break;
      case 'start':
        await this.machine(step.machine).start();
        break;
      case 'return':
        for (const one of this.#applications) one.wanted = this.machine(one.plan.home);
        break;
      case 'back up':
        await this.#backUp(step.volume);
        break;
    }
    await this.#untilPlaced();
  }

  /** Stops the applications, and checks each volume on another machine than its own. */
  async finish(): Promise<void> {
    await this.stopApplications();
    for (const application of this.#applications) {
      const { name, home } = application.plan;
      const machine = this.#substituteOf(home);
      await this.#recording.attempt(`the last check of ${name}`, async () => {
        const held = await machine.mount(name, name);
        await application.verify(machine, held.folder, application.kept);
        await machine.unmount(held);
      });
    }
  }

  async stopApplications(): Promise<void> {
    for (const application of this.#applications) application.wanted = null;
    await Promise.all(this.#runs);
  }

  #evacuate(id: MachineId): void {
    for (const application of this.#applications)
      if (application.wanted?.id === id) application.wanted = this.#substituteOf(id);
  }

  #substituteOf(id: MachineId): AgeingMachine {
    return this.machine(id === STEADY_MACHINE ? 'n2' : STEADY_MACHINE);
  }

  #untilPlaced(): Promise<void> {
    return eventually('all applications', () =>
      this.#applications.every(({ running, wanted }) => running === wanted),
    );
  }

  /** Forks a volume under a new name, reads the fork, and drops it, as a backup job does. */
  async #backUp(volume: string): Promise<void> {
    const found = this.#applications.find(({ plan }) => plan.name === volume);
    const application = must(found, () => `There is no volume ${volume}`);
    const machine = this.machine(STEADY_MACHINE);
    const copy = `backup-${++this.#backups}`;
    const { last } = application.kept;
    await this.#post('/volumes/fork', { volume, copy });
    const { first } = application.kept;
    await this.#shortenHistories();
    await this.#recording.attempt(`read ${copy}`, async () => {
      const held = await machine.mount(copy, 'backup');
      try {
        await application.verify(machine, held.folder, { first, last });
      } finally {
        await machine.unmount(held);
      }
    });
    await this.#post('/volumes/drop', { volume: copy });
  }

  /** The window also limits the undo of a drop. A new database does not inherit a short one. */
  async #shortenHistories(): Promise<void> {
    const { databases } = await this.#api.json<ListedDatabases>('GET', `${NODE_URL}/databases`);
    for (const { name, settings } of databases)
      if (settings.historyMs > HISTORY_MS)
        await this.#post(`/databases/${name}/settings`, { historyMs: HISTORY_MS });
  }

  async #post(route: string, body: object): Promise<void> {
    await this.#api.send('POST', NODE_URL + route, body);
  }
}
