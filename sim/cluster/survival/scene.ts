import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { type Program, upload } from '../blobs/programs.ts';
import type { Machine, Running } from '../machine.ts';
import { ManageScene } from '../manage/scene.ts';
import { Tables } from './tables.ts';

/** The attached volume of these stories. */
export const FILES = 'files';

/** The database that gets most rows. Unlike `main`, it can sleep. */
export const ROWS = 'rows';

/** A request succeeds within this time, even behind a slow link. */
const SOON_MS = 120_000;

/** Clients on one *active* machine, while a minority of *standbys* falls behind. */
export class SurvivalScene extends ManageScene {
  readonly tables: Tables = new Tables(this);
  active: Machine = this.first;
  standbys: readonly Machine[] = [];
  /** The voters with data that keep up, the active machine first. */
  #ahead: readonly Machine[] = [];
  #uploads = 0;

  /** Makes the volume and the databases, which all members then have, and chooses the roles. */
  async prepare(): Promise<void> {
    const { cluster, draw, tables } = this;
    await this.create(FILES);
    await tables.create(ROWS);
    await tables.write(ROWS);
    const all = await this.persist('list', ({ db }) => db.databases.list());
    const nodes = all.find(({ name }) => name === ROWS)?.nodes;
    const voters = cluster.members.filter(
      ({ id, role }) => role === 'voter' && nodes?.includes(id),
    );
    const shuffled = draw.shuffle(voters);
    this.standbys = shuffled.slice(0, this.#minority);
    this.#ahead = shuffled.slice(this.#minority);
    this.active = this.#ahead[0] as Machine;
    const { id } = this.active;
    const led = ['main', ROWS, metadataDatabaseOf(FILES)];
    for (const { name } of all.filter((one) => led.includes(one.name) && one.nodes?.includes(id)))
      await this.persist(`lead ${name}`, async ({ node }) =>
        (await node.databases.find(name)).transferLeadership(id, 1000),
      );
  }

  /** Repeats a request on the active machine until it succeeds. If it does not, the run ends. */
  async persist<T>(what: string, run: (running: Running) => Promise<T>): Promise<T> {
    const { world, cluster, active } = this;
    for (const deadline = world.now + SOON_MS; ; await this.pause(500)) {
      const answer = await cluster.ask(active, { client: 'script', what, run });
      if (answer.kind === 'done') return answer.value;
      if (world.now < deadline) continue;
      const lost = cluster.machines.filter(({ isLost }) => isLost).map(({ id }) => id);
      const when = lost.length === 0 ? 'before any loss' : `after the loss of ${lost.join(', ')}`;
      world.violate('survival', `${active.id} cannot ${what} ${when}: ${JSON.stringify(answer)}`);
      world.isAbandoned = true;
    }
  }

  /** Holds the volume, compares all its files with the model, and runs programs. */
  async run(...programs: readonly Program[]): Promise<void> {
    const hold = this.holding(FILES, async (running) => {
      for (const program of programs)
        await running.perform((recording) => program(recording, this.draw));
    });
    await this.persist('use the volume', async ({ node }) =>
      hold((await node.application.share()).volumes, node),
    );
  }

  /** Returns programs that each write a new large file. */
  uploads(count: number): Program[] {
    return Array.from({ length: count }, () => upload(`upload${this.#uploads++}`));
  }

  /** Limits all links to some machines. */
  limit(machines: readonly Machine[], bytesPerMs: number): void {
    for (const to of machines) {
      this.world.note('fault', `${to.id} receives ${bytesPerMs} bytes per ms`);
      for (const from of this.cluster.machines)
        this.world.network.conditions.limit(from.number, to.number, bytesPerMs);
    }
  }

  stop(machines: readonly Machine[]): void {
    for (const machine of machines) {
      this.world.note('fault', `${machine.id} stops`);
      machine.crash(this.draw.pick(['kill', 'power']));
    }
  }

  /** Starts the machines that are not lost, and lifts all limits. */
  heal(): void {
    this.world.note('fault', 'all is repaired');
    this.world.network.conditions.clear();
    for (const machine of this.cluster.members) machine.start();
  }

  /** Destroys the minority that has the most. The clients move to a standby. */
  destroyActive(): void {
    for (const machine of this.#ahead.slice(0, this.#minority)) {
      this.world.note('fault', `${machine.id} is lost for good`);
      machine.isLost = true;
      machine.retire();
    }
    this.active = this.draw.pick(this.standbys);
  }

  /** All that was acknowledged is there, and all takes writes. */
  async checkAll(): Promise<void> {
    await this.tables.check();
    await this.run(...this.uploads(1));
    this.world.count('survival: volumes compared');
  }

  get #minority(): number {
    const { teams, roles } = this.world.plan;
    return teams === undefined ? Math.floor((roles.length - 1) / 2) : 1;
  }
}
