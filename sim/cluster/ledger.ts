import type { Transaction } from '../../src/sdk/api/transaction.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import type { Machine, Running } from './machine.ts';
import { TO_WORKER } from './rows.ts';
import { SHARED } from './sessions.ts';
import type { Workload } from './workload.ts';

/** The table of this workload. */
export const LEDGER_TABLE = 'CREATE TABLE IF NOT EXISTS ledger (id INTEGER PRIMARY KEY, stamp)';

const CLIENT = 'ledger';

interface Entry {
  readonly id: number;
  readonly stamp: string;
}

/**
 * Interactive transactions that follow each other closely, and may move to a worker thread. No row
 * of another transaction that one of them has read may vanish, even if the reader fails.
 */
export class Ledger implements Workload {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  /** The rows that were read or acknowledged. */
  readonly #owed: Entry[] = [];
  readonly #refused: number[] = [];
  #newestId = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor(CLIENT);
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      const machine = this.#cluster.any(this.#draw);
      await Promise.all([1, 2, 3].map(() => this.#transact(machine)));
      await world.sleep(this.#draw.exponential(2 * world.plan.thinkMs) % 15_000);
    }
  }

  async check(): Promise<void> {
    const cluster = this.#cluster;
    let stamps = new Map<number, string>();
    const unread = await cluster.insist(cluster.any(this.#draw), {
      client: CLIENT,
      what: 'read the ledger',
      run: async ({ db }) => {
        const rows = await db.database(SHARED).query<Entry>('SELECT * FROM ledger');
        stamps = new Map(rows.map(({ id, stamp }) => [id, stamp]));
      },
    });
    const lost = this.#owed.find(({ id, stamp }) => stamps.get(id) !== stamp);
    const stray = this.#refused.find((id) => stamps.has(id));
    if (unread !== null) cluster.world.violate('available', unread);
    else if (lost !== undefined)
      cluster.world.violate('ledger', `row ${lost.id} was seen, but is gone or has changed`);
    else if (stray !== undefined)
      cluster.world.violate('ledger', `row ${stray} is there, but its transaction failed`);
  }

  async #transact(machine: Machine): Promise<void> {
    const { world } = this.#cluster;
    const id = ++this.#newestId;
    const [reads, moves] = [this.#draw.percent(50), this.#draw.percent(20)];
    const stamp = this.#draw.percent(10) ? 'random()' : "unixepoch('subsec')";
    const insert = `INSERT INTO ledger VALUES (?, '' || ${stamp}) RETURNING *`;
    const steps = async (tx: Transaction, running: Running): Promise<Entry[]> => {
      if (reads) await this.#read(tx, running);
      const inserted = await tx.query<Entry>(insert, [id]);
      if (moves) await world.sleep(5).then(() => tx.execute(TO_WORKER));
      return inserted;
    };
    const answer = await this.#cluster.ask(machine, {
      client: CLIENT,
      what: `transaction ${id}`,
      run: (running) => running.db.database(SHARED).transaction((tx) => steps(tx, running)),
    });
    world.count(`transaction ${answer.kind}`);
    if (answer.kind === 'done') this.#owed.push(...answer.value);
    if (answer.kind !== 'refused') return;
    this.#refused.push(id);
    if (answer.message.includes('another result')) world.violate('ledger', answer.message);
  }

  /** Reads the newest row. A node that led all the while must have committed it already. */
  async #read(tx: Transaction, { db, node }: Running): Promise<void> {
    const database = await node.databases.find(SHARED);
    const before = database.status();
    const newest = await tx.get<Entry>('SELECT * FROM ledger ORDER BY id DESC LIMIT 1');
    if (newest === undefined) return;
    // A blocking sync has moved the process ahead in time, and the power may fail before that.
    node.clock.after(0, () => this.#owed.push(newest));
    if (before.role !== 'leader' || database.status().term !== before.term) return;
    const select = 'SELECT * FROM ledger WHERE id = ?';
    if ((await db.database(SHARED).query(select, [newest.id], { level: 'none' })).length === 0)
      this.#cluster.world.violate('ledger', `row ${newest.id} was seen before its commit`);
  }
}
