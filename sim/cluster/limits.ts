import { StatementError } from '../../src/sdk/api/statement-error.ts';
import type { Cluster } from './cluster.ts';
import type { Machine, Running } from './machine.ts';
import type { Workload } from './workload.ts';

/** The database of this workload. */
export const LIMITED = 'limited';

const SMALL_BYTES = 65_536;
const LARGE_BYTES = 1_000_000_000;

/** The pause between the requests that keep a transaction open. */
const PING_MS = 500;
const TIMEOUT_MS = 2000;

/** Lowers and raises the size limit of a database. The next write must obey it, on any node. */
export class Limits implements Workload {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const draw = world.drawFor(LIMITED);
    const ask = <T>(what: string, run: (running: Running) => Promise<T>) =>
      cluster.ask(cluster.any(draw), { client: LIMITED, what, run });
    if (world.plan.isCalm) await this.#configureBehindTransaction();
    let isFilled = false;
    // Each limit is new, so that a delayed request cannot find the settings that it expects.
    for (let round = 1; world.isWorking; round++) {
      const isSmall: boolean = isFilled && draw.percent(50);
      const maxBytes = (isSmall ? SMALL_BYTES : LARGE_BYTES) + round;
      const set = await ask(`limit ${maxBytes}`, ({ db }) =>
        db.databases.configure(LIMITED, { maxBytes }),
      );
      world.onOperation();
      if (draw.percent(30)) await world.sleep(draw.exponential(world.plan.thinkMs));
      const bytes: number = isFilled ? 9000 : SMALL_BYTES;
      const written = await ask('grow', (running) => grow(running, bytes));
      isFilled ||= written.kind === 'done' && written.value;
      if (set.kind === 'done' && written.kind === 'done' && written.value === isSmall)
        world.violate('limits', `a write ${isSmall ? 'passed' : 'failed'} the limit ${maxBytes}`);
      await world.sleep(draw.exponential(2 * world.plan.thinkMs) % 15_000);
    }
  }

  /** Each write was checked at once. */
  check(): Promise<void> {
    return Promise.resolve();
  }

  /** A change of settings waits for an open transaction, but only until its timeout. */
  async #configureBehindTransaction(): Promise<void> {
    const { world, machines } = this.#cluster;
    const run = ({ db, node }: Running): Promise<void> =>
      db.database(LIMITED).transaction(async (tx) => {
        await tx.query('SELECT 1');
        let isAnswered = false;
        const end = (): boolean => (isAnswered = true);
        node.databases.configure(LIMITED, { maxBytes: LARGE_BYTES }, TIMEOUT_MS).then(end, end);
        for (let waitedMs = 0; waitedMs < 2 * TIMEOUT_MS; waitedMs += PING_MS)
          await world.sleep(PING_MS).then(() => tx.query('SELECT 1'));
        if (!isAnswered) world.violate('limits', 'a change of settings outlasts its timeout');
      });
    await this.#cluster.ask(machines[0] as Machine, { client: LIMITED, what: 'hold', run });
  }
}

/** Returns whether the database had room for `bytes` more. */
async function grow({ db }: Running, bytes: number): Promise<boolean> {
  try {
    const insert = `INSERT INTO filler VALUES (zeroblob(${bytes}))`;
    await db.database(LIMITED).batch(['CREATE TABLE IF NOT EXISTS filler (bytes)', insert]);
    return true;
  } catch (error) {
    if (error instanceof StatementError && error.message.includes('full')) return false;
    throw error;
  }
}
