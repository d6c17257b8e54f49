import { messageOf } from '../../../src/base/pure/errors.ts';
import type { Transaction } from '../../../src/sdk/api/transaction.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import type { Running } from '../machine.ts';
import { SHARED } from '../sessions.ts';
import type { Workload } from '../workload.ts';

const CLIENT = 'bulk';

/** Beyond this many rows of a page each, the table is emptied. */
const ROWS_MAX = 200;

const TABLES = [
  'CREATE TABLE IF NOT EXISTS bulk (id INTEGER PRIMARY KEY, tag, noise, value)',
  'CREATE TABLE IF NOT EXISTS bulk_sum AS SELECT 0 AS total',
];
const VALUE = "printf('%d %d %.3000c', id, tag, 'x')";
const TOTAL = 'SELECT total(id * tag) FROM bulk';
const SAVE_TOTAL = `UPDATE bulk_sum SET total = (${TOTAL})`;
const CHECK = `SELECT (SELECT count(*) FROM bulk WHERE value IS NOT ${VALUE}) AS wrong,
  (SELECT total FROM bulk_sum) = (${TOTAL}) AS isWhole`;

interface Checked {
  readonly wrong: number;
  readonly isWhole: number;
}

/**
 * Transactions that add more pages than the memory takes, change them again, roll back, or shrink
 * the file. Each node's own copy must always have the rows of one commit.
 */
export class Bulk implements Workload {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  #tag = 0;
  #rows = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor(CLIENT);
  }

  async run(): Promise<void> {
    await Promise.all([this.#keepChanging(), this.#keepReading()]);
  }

  async check(): Promise<void> {
    const cluster = this.#cluster;
    for (const machine of cluster.members) {
      const run = (running: Running): Promise<void> => this.#read(running);
      const complaint = await cluster.insist(machine, { client: CLIENT, what: 'read', run });
      cluster.world.violate('available', complaint);
    }
  }

  async #keepChanging(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      const answer = await this.#cluster.ask(this.#cluster.any(this.#draw), {
        client: CLIENT,
        what: 'change many pages',
        run: (running) => this.#change(running),
      });
      world.count(`bulk change ${answer.kind}`);
      if (answer.kind !== 'done') await this.#pause();
    }
  }

  async #keepReading(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      const answer = await this.#cluster.ask(this.#cluster.any(this.#draw), {
        client: CLIENT,
        what: 'read',
        run: (running) => this.#read(running),
      });
      world.count(`bulk read ${answer.kind}`);
      if (answer.kind !== 'done') await this.#pause();
    }
  }

  #pause(): Promise<void> {
    const { world } = this.#cluster;
    return world.sleep(1 + this.#draw.exponential(world.plan.thinkMs));
  }

  async #change({ db }: Running): Promise<void> {
    const database = db.database(SHARED);
    const draw = this.#draw;
    if (this.#rows > ROWS_MAX) {
      await database.batch([`DELETE FROM bulk WHERE id > ${draw.below(20)}`, SAVE_TOTAL]);
      this.#rows = 0;
      await database.execute('VACUUM');
      return;
    }
    const statements = [...TABLES, ...this.#drawChange(), SAVE_TOTAL];
    if (draw.percent(70)) return void (await database.batch(statements));
    const rollsBack = draw.percent(50);
    await database.transaction(async (tx) => {
      for (const statement of statements) await tx.execute(statement);
      await this.#cluster.world.sleep(draw.below(30));
      if (rollsBack) await tx.execute('SELECT * FROM no_such_table');
    });
  }

  /** Adds rows, or gives the newest ones another tag. */
  #drawChange(): string[] {
    const count = this.#draw.between(5, 40);
    const tag = ++this.#tag;
    const newest = `id > (SELECT max(id) FROM bulk) - ${count}`;
    const fill = `UPDATE bulk SET noise = randomblob(200), value = ${VALUE} WHERE ${newest}`;
    if (this.#draw.percent(40)) return [`UPDATE bulk SET tag = ${tag} WHERE ${newest}`, fill];
    this.#rows += count;
    const rows = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count})`;
    return [`${rows} INSERT INTO bulk (tag, value) SELECT ${tag}, zeroblob(3300) FROM n`, fill];
  }

  /** The transaction keeps old versions of pages through later commits and checkpoints. */
  async #read({ db }: Running): Promise<void> {
    const { world } = this.#cluster;
    const check = async (tx: Transaction): Promise<void> => {
      const found = await tx.get<Checked>(CHECK);
      if (found?.wrong !== 0 || found.isWhole !== 1)
        world.violate('bulk', `the rows are not those of one commit: ${JSON.stringify(found)}`);
    };
    const checkTwice = async (tx: Transaction): Promise<void> => {
      await check(tx);
      await this.#pause();
      await check(tx);
    };
    try {
      await db.database(SHARED).transaction(checkTwice, { readOnly: true });
    } catch (error) {
      const isSound = this.#cluster.machines.every((one) => !one.hadDiskFault && !one.isCorrupt);
      if (isSound && /malformed|checksum|bytes have changed/.test(messageOf(error)))
        world.violate('bulk', messageOf(error));
      throw error;
    }
  }
}
