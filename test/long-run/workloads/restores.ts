/**
 * A database is written, restored to an earlier log index or time, and compared with what it had.
 * An operation with an unknown outcome may take effect at any later time, so after one the
 * workload goes on with a new database.
 */
import { setTimeout as pause } from 'node:timers/promises';

import type { Check } from '../findings.ts';
import type { Scene, Traffic } from '../scene.ts';
import {
  createDatabase,
  dropOthers,
  formatItems,
  HISTORY_MS,
  isRefusal,
  ITEM_TABLE,
  type Items,
  readItems,
  SLOTS,
  writeItem,
} from './databases.ts';

/** A state that the database has had. */
interface PastState {
  readonly index: number;
  readonly time: Date;
  readonly items: Items;
}

interface RestoredDatabase {
  readonly name: string;
  items: Items;
  states: readonly PastState[];
}

const WRITES_PER_RESTORE = 3;
/** No commit is this close to a recorded time. A node that is outvoted only estimates the time. */
const QUIET_MS = 500;

/** Starts the workload. */
export function restores(scene: Scene): Promise<Traffic> {
  const model = new Restores(scene);
  return Promise.resolve({
    loops: [{ name: 'restore cycle', everyMs: 8000, step: () => model.cycle() }],
    finish: () => model.compareLast(),
  });
}

class Restores {
  readonly #scene: Scene;
  readonly #checks: Readonly<Record<'index' | 'time' | 'later', Check>>;
  #database: RestoredDatabase | null = null;
  #names = 0;

  constructor(scene: Scene) {
    const { findings } = scene;
    this.#scene = scene;
    this.#checks = {
      index: findings.check('a restore gives the content of its log index'),
      time: findings.check('a restore gives the content of its time'),
      later: findings.check('a restored database keeps its content and later writes'),
    };
  }

  async cycle(): Promise<void> {
    const { testbed, random } = this.#scene;
    this.#database ??= await this.#create();
    const database = this.#database;
    for (let count = 0; count < WRITES_PER_RESTORE; count++) await this.#write(database);
    await this.#compare(database, this.#checks.later);
    const state = random.pick(database.states);
    const by = this.#checks.index.judged <= this.#checks.time.judged ? 'index' : 'time';
    const { databases } = testbed.clientOf(random.pick(testbed.nodes));
    await this.#change(databases.restore(database.name, { at: state[by] }));
    database.items = state.items;
    await this.#compare(database, this.#checks[by], ` at ${JSON.stringify(state[by])}`);
  }

  async compareLast(): Promise<void> {
    if (this.#database !== null) await this.#compare(this.#database, this.#checks.later);
  }

  async #create(): Promise<RestoredDatabase> {
    const { client } = this.#scene.testbed;
    await dropOthers(client, 'restored-*', []);
    this.#names++;
    const name = `restored-${this.#names}`;
    await createDatabase(client, name, [ITEM_TABLE]);
    return { name, items: new Map(), states: [] };
  }

  async #write(database: RestoredDatabase): Promise<void> {
    const { testbed, random } = this.#scene;
    const item = { slot: random.below(SLOTS), value: random.uint32() };
    const index = await this.#change(writeItem(testbed.client.database(database.name), item));
    database.items = new Map(database.items).set(item.slot, item.value);
    await pause(QUIET_MS);
    const recent = database.states.filter(({ time }) => Date.now() - +time < HISTORY_MS / 2);
    database.states = [...recent, { index, time: new Date(), items: database.items }];
    await pause(QUIET_MS);
  }

  async #change<T>(operation: Promise<T>): Promise<T> {
    try {
      return await operation;
    } catch (error) {
      if (!isRefusal(error)) this.#database = null;
      throw error;
    }
  }

  async #compare({ name, items }: RestoredDatabase, check: Check, when = ''): Promise<void> {
    const found = await readItems(this.#scene.testbed.client.database(name));
    const expected = formatItems(items);
    check.judge(found === expected, () => `${name}${when} has ${found}, and not ${expected}`);
  }
}
