import { isOutcomeUnknown } from '../../src/base/pure/error-table.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import { FULL_ACCESS } from '../../src/cluster/users/access.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import type { SessionTransaction } from '../../src/database/session/session.ts';
import { Stream, type StreamOptions } from '../../src/server/hrana/stream.ts';
import { LIBSQL_SESSION } from '../../src/sqlite/request/session-state.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import { SHARED } from './sessions.ts';
import type { Workload } from './workload.ts';

/** The table of this workload. */
export const PAIR_TABLE = 'CREATE TABLE IF NOT EXISTS pair (id, half)';

const CLIENT = 'connection';

/** The statements that begin a transaction, commit it, and roll it back. */
const FORMS = [
  { begin: 'BEGIN', commit: 'COMMIT', undo: ['ROLLBACK'] },
  { begin: 'SAVEPOINT a', commit: 'RELEASE a', undo: ['ROLLBACK TO a', 'RELEASE a'] },
] as const;

const OPTIONS = {
  name: SHARED,
  access: () => FULL_ACCESS,
  inFlight: { run: (ask) => ask() } as StreamOptions['inFlight'],
  session: LIBSQL_SESSION,
  key: null,
  read: { ...NO_BOUNDS, level: 'linearizable', timeoutMs: 5000, forward: true },
} satisfies Partial<StreamOptions>;

/** A transaction that is idle for this long is rolled back. */
const IDLE_MS = 1500;

/** After the faults, a statement is repeated for a minute at least. */
const TRIES_AT_REST_MAX = 600;

type Outcome = 'ok' | 'error' | 'unknown';

/**
 * A connection that is never opened again, as an ORM has. Each of its transactions takes effect
 * whole or not at all, even if it ignores errors. Whatever has failed, the next one can succeed.
 */
export class Connection implements Workload {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  /** What the baton of the connection carries. */
  #transaction: SessionTransaction | null = null;
  /** The outcome of each transaction's commit, by id. */
  readonly #outcomes: Outcome[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor(CLIENT);
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      await this.#transact(this.#draw.percent(10) ? IDLE_MS : 5);
      await world.sleep(this.#draw.exponential(2 * world.plan.thinkMs) % 15_000);
    }
  }

  async check(): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const stuck = await world.eventually(30_000, async () =>
      (await this.#transact(0)) === 'ok' ? null : 'no transaction succeeds any more',
    );
    world.violate('connection', stuck);
    let halves = new Map<number, string>();
    const unread = await cluster.insist(cluster.any(this.#draw), {
      client: CLIENT,
      what: 'read the pairs',
      run: async ({ db }) => {
        const select = 'SELECT id, group_concat(half) AS halves FROM pair GROUP BY id';
        const rows = await db.database(SHARED).query<{ id: number; halves: string }>(select);
        halves = new Map(rows.map((row) => [row.id, row.halves]));
      },
    });
    world.violate('available', unread);
    for (const [id, outcome] of unread === null ? this.#outcomes.entries() : []) {
      const allowed = { ok: ['1,2'], error: [undefined], unknown: ['1,2', undefined] }[outcome];
      if (!(allowed as unknown[]).includes(halves.get(id)))
        world.violate('connection', `transaction ${id} (${outcome}) has ${halves.get(id)}`);
    }
  }

  async #transact(pauseMs: number): Promise<Outcome> {
    const { world } = this.#cluster;
    const id = this.#outcomes.length;
    const { begin, commit, undo } = this.#draw.pick(FORMS);
    const isCareless = this.#draw.percent(50);
    const steps = [begin, ...[1, 2].map((half) => `INSERT INTO pair VALUES (${id}, ${half})`)];
    const idlesFirst = pauseMs === IDLE_MS && id % 2 === 1;
    let hasFailed = false;
    for (const sql of steps) {
      if (hasFailed && !isCareless) break;
      if ((await this.#send(sql)) !== 'ok') hasFailed = true;
      if (sql !== begin || idlesFirst) await world.sleep(pauseMs);
    }
    const outcome = hasFailed && !isCareless ? 'error' : await this.#send(commit);
    for (const sql of outcome === 'ok' ? [] : undo)
      if ((await this.#send(sql)) !== 'ok' && sql === 'ROLLBACK')
        world.violate('connection', `the ROLLBACK of transaction ${id} failed`);
    if (this.#transaction !== null)
      world.violate('connection', `transaction ${id} (${begin}, ${outcome}) outlasts its end`);
    world.count(`connection ${outcome}`);
    this.#outcomes.push(outcome);
    return outcome;
  }

  /** Sends a statement to any node, and again to another one until a node has answered. */
  async #send(sql: string): Promise<Outcome> {
    const cluster = this.#cluster;
    let triesAtRest = 0;
    for (let wasLost = false; triesAtRest < TRIES_AT_REST_MAX; await cluster.world.sleep(100)) {
      const answer = await cluster.ask(cluster.any(this.#draw), {
        client: CLIENT,
        what: sql,
        run: async ({ node }) => {
          const database = await node.databases.find(SHARED);
          const stream = new Stream({ ...OPTIONS, database, transaction: this.#transaction });
          return { outcome: await runOn(stream, sql), transaction: stream.transaction };
        },
      });
      if (!cluster.world.isWorking) triesAtRest++;
      wasLost ||= answer.kind === 'unknown';
      if (answer.kind !== 'done') continue;
      const { outcome, transaction } = answer.value;
      this.#transaction = transaction;
      return wasLost && outcome === 'error' ? 'unknown' : outcome;
    }
    cluster.world.violate('connection', `no node answers ${sql}`);
    return 'unknown';
  }
}

async function runOn(stream: Stream, sql: string): Promise<Outcome> {
  const batch = { statements: [{ sql, positional: [], named: [] }], wantsRows: false };
  try {
    const [result] = await stream.run(batch, { mayStayOpen: true });
    return result?.kind === 'result' ? 'ok' : 'error';
  } catch (error) {
    if (!(error instanceof QuorliteError)) throw error;
    return isOutcomeUnknown(error) ? 'unknown' : 'error';
  }
}
