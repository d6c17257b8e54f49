/**
 * Small databases that are created, written, forked and dropped, through any node. Most are idle
 * for long enough to sleep. A tenant whose content is in doubt after an error is dropped.
 */
import { must } from '../../../src/base/pure/assert.ts';
import { hasCode } from '../../../src/base/pure/errors.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Check } from '../findings.ts';
import type { Scene, Traffic } from '../scene.ts';
import {
  createDatabase,
  dropOthers,
  formatItems,
  isRefusal,
  ITEM_TABLE,
  type Items,
  readItems,
  SLOTS,
  writeItem,
} from './databases.ts';

const TENANTS_MAX = 8;

/** Starts the workload. */
export async function tenants(scene: Scene): Promise<Traffic> {
  const model = new Tenants(scene);
  // With all tenants there from the start, the first step already drops one.
  for (let count = 0; count < TENANTS_MAX; count++) await model.create(scene.testbed.client);
  return {
    loops: [{ name: 'tenant cycle', everyMs: 4000, step: () => model.cycle() }],
    finish: () => model.compareAll(),
  };
}

class Tenants {
  readonly #scene: Scene;
  /** The content of each tenant, oldest first. */
  readonly #known = new Map<string, Items>();
  readonly #content: Check;
  readonly #forked: Check;
  readonly #dropped: Check;
  #names = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#content = scene.findings.check('a tenant has exactly its own writes');
    this.#forked = scene.findings.check('a fork has the content of its source');
    this.#dropped = scene.findings.check('a dropped tenant is unknown');
  }

  async cycle(): Promise<void> {
    const { random } = this.#scene;
    const client = this.#anyNode();
    await dropOthers(client, 'tenant-*', [...this.#known.keys()]);
    if (this.#known.size >= TENANTS_MAX) await this.#dropOldest(client);
    if (this.#known.size === 0 || random.percent(40)) await this.create(client);
    else await this.#fork(client);
    const name = this.#anyTenant();
    await this.#write(client, name);
    await this.#compare(name, this.#content);
  }

  async create(client: Quorlite): Promise<void> {
    const name = this.#newName();
    await createDatabase(client, name, [ITEM_TABLE]);
    this.#known.set(name, new Map());
    await this.#write(client, name);
  }

  async compareAll(): Promise<void> {
    for (const name of this.#known.keys()) await this.#compare(name, this.#content);
  }

  async #fork(client: Quorlite): Promise<void> {
    const source = this.#anyTenant();
    const name = this.#newName();
    await client.databases.fork(source, name);
    this.#known.set(name, this.#itemsOf(source));
    await this.#compare(name, this.#forked);
    await this.#write(client, name);
  }

  async #dropOldest(client: Quorlite): Promise<void> {
    const name = must(this.#known.keys().next().value, () => 'There is no tenant');
    await this.#compare(name, this.#content);
    this.#known.delete(name);
    await client.databases.drop(name);
    const found = await this.#read(name);
    this.#dropped.judge(found === 'unknown', () => `${name} still has ${found}`);
  }

  async #write(client: Quorlite, name: string): Promise<void> {
    const { random } = this.#scene;
    const item = { slot: random.below(SLOTS), value: random.uint32() };
    try {
      await writeItem(client.database(name), item);
    } catch (error) {
      if (!isRefusal(error)) this.#known.delete(name);
      throw error;
    }
    this.#known.set(name, new Map(this.#itemsOf(name)).set(item.slot, item.value));
  }

  async #compare(name: string, check: Check): Promise<void> {
    const expected = formatItems(this.#itemsOf(name));
    const found = await this.#read(name);
    check.judge(found === expected, () => `${name} is ${found}, and not ${expected}`);
  }

  /** Returns the tenant's items, or `unknown` if the database does not exist. */
  async #read(name: string): Promise<string> {
    try {
      return await readItems(this.#anyNode().database(name));
    } catch (error) {
      if (hasCode(error, 'unknown-database')) return 'unknown';
      throw error;
    }
  }

  #itemsOf(name: string): Items {
    return must(this.#known.get(name), () => `${name} is not known`);
  }

  #anyNode(): Quorlite {
    const { testbed, random } = this.#scene;
    return testbed.clientOf(random.pick(testbed.nodes));
  }

  #anyTenant(): string {
    return this.#scene.random.pick([...this.#known.keys()]);
  }

  #newName(): string {
    this.#names++;
    return `tenant-${this.#names}`;
  }
}
