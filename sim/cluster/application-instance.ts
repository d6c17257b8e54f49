import type { ApplicationInstance } from '../../src/application/supervisor/supervisor.ts';
import { isOutcomeUnknown } from '../../src/base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import { sleep } from '../../src/base/system/waiting.ts';
import type { Tenure } from '../../src/cluster/control/tenure.ts';
import type { PageConnection, PageView } from '../../src/database/pages/page-connection.ts';
import type { AssembledNode } from '../../src/node/assemble.ts';
import { DamagedPage } from '../../src/sqlite/pages/base-file.ts';
import type { Draw } from '../common/random.ts';
import { MOVED_IN, partsOf, runOn } from './application-image.ts';
import type { ApplicationModel } from './application-model.ts';
import type { Machine } from './machine.ts';
import type { World } from './world.ts';

/** The databases of the application. */
export const APPLICATION_DATABASES: readonly string[] = [MOVED_IN.database, 'app2'];

/** What an instance runs on. */
export interface InstanceParts {
  readonly world: World;
  readonly machine: Machine;
  readonly node: AssembledNode;
  readonly model: ApplicationModel;
  readonly draw: Draw;
}

/** A connection, with the pages that it has cached. */
interface Opened {
  readonly database: string;
  readonly connection: PageConnection;
  image: Uint8Array;
}

const TIMEOUT_MS = 3000;

/**
 * An instance of the application, inside the process of its node. It ignores a request to stop for
 * as long as it may, and goes on committing.
 */
export class SimulatedInstance implements ApplicationInstance {
  readonly exited: Promise<number>;
  readonly parts: InstanceParts;
  readonly tenure: Tenure;
  readonly #exit = Promise.withResolvers<number>();
  readonly #opened = new Map<string, Opened>();
  /** The databases with a transaction. The final check must not share the last one's connection. */
  readonly #busy = new Set<string>();
  #hasExited = false;

  constructor(parts: InstanceParts, tenure: Tenure) {
    this.parts = parts;
    this.tenure = tenure;
    this.exited = this.#exit.promise;
    void this.#work();
  }

  get isRunning(): boolean {
    return !this.#hasExited && this.parts.machine.running?.node === this.parts.node;
  }

  stop(graceMs: number): void {
    this.parts.node.clock.after(graceMs, () => this.#end(143));
  }

  /** Appends a row to a database. Returns the reason for a failure, or null. */
  async append(database: string): Promise<string | null> {
    const { world } = this.parts;
    if (this.#busy.has(database)) return 'an earlier transaction has not ended';
    this.#busy.add(database);
    let opened: Opened | undefined;
    try {
      opened = this.#opened.get(database) ?? (await this.#open(database));
      await this.#transact(opened);
      return null;
    } catch (thrown) {
      // The drivers' server passes a damaged page on as an error of the disk.
      const error = thrown instanceof DamagedPage ? QuorliteError.from(thrown, 'disk') : thrown;
      if (!(error instanceof QuorliteError)) throw error;
      world.note(`copy ${this.tenure.number}`, `${database}: ${error.code} (${error.message})`);
      return messageOf(error);
    } finally {
      this.#busy.delete(database);
      opened?.connection.release();
    }
  }

  async #work(): Promise<void> {
    const { world, node, draw } = this.parts;
    while (world.isWorking && !this.#hasExited) {
      await this.append(draw.pick(APPLICATION_DATABASES));
      if (draw.percent(1)) this.#end(1);
      await sleep(node.clock, draw.exponential(world.plan.thinkMs / 5) % 3000);
    }
  }

  #end(code: number): void {
    this.#hasExited = true;
    this.#exit.resolve(code);
  }

  async #open(database: string): Promise<Opened> {
    const { node } = this.parts;
    const { files } = await node.application.share();
    const file = await files.open(`${database}.db`, 'create');
    if (file.kind !== 'database' || file.name !== database)
      this.parts.world.violate('application', `${database}.db opens ${JSON.stringify(file)}`);
    const connection = this.tenure.connect(database, () => {});
    const opened = { database, connection, image: new Uint8Array() };
    this.#opened.set(database, opened);
    return opened;
  }

  async #transact(opened: Opened): Promise<void> {
    const { node, draw, model, world } = this.parts;
    const { connection, database } = opened;
    await this.#read(opened);
    await sleep(node.clock, draw.pick([0, 0, 20, 300]));
    while (!(await connection.lock(TIMEOUT_MS))) await this.#read(opened);
    world.onLocked(this.parts.machine.number);
    if (world.isWorking && draw.percent(5)) await this.#loseLeadership(database);
    await sleep(node.clock, draw.pick([0, 0, 0, 20, 300, 2000]));
    if (this.#hasExited) return;
    const row = model.begin(database, this.tenure.number);
    const padding = `zeroblob(${draw.pick([0, 0, 0, 6000])})`;
    const { image } = runOn(opened.image, `INSERT INTO writes VALUES (${row}, ${padding})`);
    try {
      const view = await this.#commit(opened, image);
      model.end(row, 'done');
      world.note(`copy ${this.tenure.number}`, `${database}: committed row ${row}`);
      world.count('application commit done');
      this.#cache(opened, view, image);
    } catch (error) {
      const told = isOutcomeUnknown(error) ? 'unknown' : 'refused';
      model.end(row, told);
      world.count(`application commit ${told}`);
      throw error;
    }
  }

  /** An operator moves the leadership of the database to any other node. */
  async #loseLeadership(name: string): Promise<void> {
    const database = await this.parts.node.databases.find(name);
    await database.transferLeadership(null, 1000).catch(() => {});
  }

  async #commit({ connection, image }: Opened, after: Uint8Array): Promise<PageView | null> {
    const parts = partsOf(image, after, this.parts.draw.pick([1, 2, 256]));
    for (let at = 0; ;) {
      const outcome = await connection.write(parts[at] as (typeof parts)[number], TIMEOUT_MS);
      if (outcome.kind === 'committed') return outcome.view;
      if (outcome.kind === 'again') this.parts.world.count('application commit repeated');
      at = outcome.kind === 'next' ? at + 1 : 0;
    }
  }

  async #read(opened: Opened): Promise<void> {
    const { model, world } = this.parts;
    const reader = { database: opened.database, tenure: this.tenure.number };
    const owed = model.owed(reader.database, reader.tenure);
    this.#cache(opened, await opened.connection.begin(TIMEOUT_MS), opened.image);
    world.violate('application', model.read(reader, runOn(opened.image, '').rows, owed));
  }

  /** Keeps `image` if the node says that it is that of the snapshot. */
  #cache(opened: Opened, view: PageView | null, image: Uint8Array): void {
    const isSame = view === null || view.content === 'same';
    opened.image = isSame ? image : opened.connection.read(1, view.pageCount);
  }
}
