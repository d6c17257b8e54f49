/** A SQL client that knows the answer to each of its writes. */

import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Answer, Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { append, fileWith, idsIn, upload } from '../rows.ts';

/** The database of the client. */
export const ORDERS = 'orders';

const CLIENT = 'orders';

/** A row of this size takes one page. */
const ROW_BYTES = 4000;

/** The tables of `ORDERS`. `bulk` has the rows of the last large write. */
export const TABLES: readonly string[] = [
  'CREATE TABLE IF NOT EXISTS row (id, previous)',
  'CREATE TABLE IF NOT EXISTS bulk (id, data)',
];

/** How a write is sent. */
export type Manner = 'request' | 'transaction';

type Told = Answer<unknown>['kind'];

/** A database that a load or a fork was to make, and the rows that it must then have. */
interface Made {
  readonly name: string;
  readonly told: Told;
  readonly ids: readonly number[];
}

/** Writes, loads and forks. No acknowledged one may be lost, and a refused one has no effect. */
export class Orders {
  readonly #cluster: Cluster;
  readonly #told = new Map<number, Told>();
  /** The number of rows of each large write. */
  readonly #bulkRows = new Map<number, number>();
  readonly #made: Made[] = [];
  #lastId = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The ids of the writes that were acknowledged so far. */
  get acknowledged(): number[] {
    return [...this.#told].filter(([, told]) => told === 'done').map(([id]) => id);
  }

  writeRow(machine: Machine, manner: Manner): Promise<Told> {
    const id = ++this.#lastId;
    return this.#write(machine, id, (db) => append(db, id, manner === 'transaction'));
  }

  /** Replaces the rows of `bulk` with `bytes` that do not compress. */
  writeBulk(machine: Machine, manner: Manner, bytes: number): Promise<Told> {
    const id = ++this.#lastId;
    const rows = Math.ceil(bytes / ROW_BYTES);
    this.#bulkRows.set(id, rows);
    const statements = [
      `INSERT INTO row VALUES (${id}, NULL)`,
      'DELETE FROM bulk',
      `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows})
        INSERT INTO bulk SELECT ${id}, randomblob(${ROW_BYTES}) FROM n`,
    ];
    return this.#write(machine, id, (db) => {
      if (manner === 'request') return db.batch(statements);
      return db.transaction(async (tx) => {
        for (const statement of statements) await tx.execute(statement);
      });
    });
  }

  /** Runs a statement that leaves `row` and `bulk` alone. */
  execute(machine: Machine, statement: string): Promise<Told> {
    return this.#ask(machine, statement, (db) => db.database(ORDERS).execute(statement));
  }

  async load(machine: Machine): Promise<void> {
    const name = `loaded${++this.#lastId}`;
    const file = fileWith(-1);
    const told = await this.#ask(machine, `load ${name}`, (db) =>
      db.databases.load(name, upload(file), { onWarning() {} }),
    );
    this.#made.push({ name, told, ids: file.ids });
  }

  async fork(machine: Machine): Promise<void> {
    const name = `forked${++this.#lastId}`;
    const ids = this.acknowledged;
    const told = await this.#ask(machine, `fork ${name}`, (db) => db.databases.fork(ORDERS, name));
    this.#made.push({ name, told, ids });
  }

  /** Returns whether a node's own copy has these writes. */
  async isOn(machine: Machine, ids: readonly number[]): Promise<boolean> {
    const answer = await this.#cluster.ask(machine, {
      client: CLIENT,
      what: 'read the own copy',
      run: ({ db }) =>
        db.database(ORDERS).query<{ id: number }>('SELECT id FROM row', [], { level: 'none' }),
    });
    if (answer.kind !== 'done') return false;
    return new Set(ids).isSubsetOf(new Set(answer.value.map(({ id }) => id)));
  }

  /** Compares the databases with all answers. No write may be under way. */
  async check(machine: Machine): Promise<void> {
    const complaint = await this.#cluster.insist(machine, {
      client: CLIENT,
      what: 'compare the rows',
      run: async ({ db }) => {
        await this.#compareRows(db.database(ORDERS));
        await this.#compareMade(db);
      },
    });
    this.#cluster.world.violate('available', complaint);
  }

  async #compareRows(db: Quorlite): Promise<void> {
    const ids = await idsIn(db);
    for (const [id, told] of this.#told)
      this.#expectEffect(`the write ${id}`, { told, hasHappened: ids.includes(id) });
    const last = ids.findLast((id) => this.#bulkRows.has(id));
    const expected = last === undefined ? [] : [{ id: last, rows: this.#bulkRows.get(last) }];
    const select = 'SELECT id, count(*) AS rows FROM bulk GROUP BY id';
    const found = JSON.stringify(await db.query(select, [], { level: 'linearizable' }));
    if (found !== JSON.stringify(expected))
      this.#cluster.world.violate('room', `the large write ${last} has left ${found}`);
  }

  async #compareMade(db: Quorlite): Promise<void> {
    const names = (await db.databases.list()).map(({ name }) => name);
    for (const { name, told, ids } of this.#made) {
      const hasHappened = names.includes(name);
      this.#expectEffect(`the database ${name}`, { told, hasHappened });
      if (hasHappened && !new Set(ids).isSubsetOf(new Set(await idsIn(db.database(name)))))
        this.#cluster.world.violate('room', `${name} lacks rows`);
    }
  }

  #expectEffect(what: string, { told, hasHappened }: { told: Told; hasHappened: boolean }): void {
    const { world } = this.#cluster;
    if (told === 'done' && !hasHappened) world.violate('room', `${what} is lost`);
    if (told === 'refused' && hasHappened) world.violate('room', `${what} was refused, and exists`);
  }

  async #write(
    machine: Machine,
    id: number,
    run: (db: Quorlite) => Promise<unknown>,
  ): Promise<Told> {
    const told = await this.#ask(machine, `write ${id}`, (db) => run(db.database(ORDERS)));
    this.#told.set(id, told);
    return told;
  }

  async #ask(
    machine: Machine,
    what: string,
    run: (db: Quorlite) => Promise<unknown>,
  ): Promise<Told> {
    const request = { client: CLIENT, what };
    const answer = await this.#cluster.ask(machine, { ...request, run: ({ db }) => run(db) });
    const told = answer.kind === 'refused' ? answer.code : answer.kind;
    this.#cluster.world.count(`full disks: ${what.split(' ')[0]} ${told}`);
    return answer.kind;
  }
}
