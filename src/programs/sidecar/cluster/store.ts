import { ByteWriter } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Value } from '../../../base/pure/value.ts';
import { type Change, workOf } from '../../../cluster/catalog/ask.ts';
import type { HistoryPart } from '../../../database/changes/history-files.ts';
import type { Reply } from '../../../database/requests/request.ts';
import { encodeWork } from '../../../sqlite/request/encode.ts';
import { readTyped } from '../../../sqlite/result/typed-reader.ts';
import { ChangesReader } from '../../../sqlite/rows/reader.ts';
import { writeCell } from '../rows/cell.ts';
import { BATCH } from '../rows/outbox.ts';
import { type Key, malformedRow, revisionIn, type Row, sizeOf } from '../rows/row.ts';
import { hashOf, IS_NEWER } from '../rows/version.ts';
import { decodeRevision, encodeRevision, type Revision } from '../schema/revision.ts';
import {
  CREATE_TABLES,
  ORDER,
  ROW_WIDTH,
  ROWS,
  SCHEMA,
  SENDER,
  storedRow,
  TENURES,
} from './layout.ts';
import type { Part } from './order.ts';
import type { Shards } from './shards.ts';
import { type SidecarTenure, tenuresOf } from './tenures.ts';

/**
 * The number of rows in a multi-row INSERT. Leftover rows are inserted one by one, so that only two
 * different statements have to be prepared and cached.
 */
const STATEMENT_ROWS = 32;
const [UPSERT_ONE, UPSERT_MANY] = [upsertSql(1), upsertSql(STATEMENT_ROWS)];

const MARK_SENDER = `INSERT INTO ${SENDER} VALUES (1, ?1, 0)
  ON CONFLICT DO UPDATE SET sender = ?1, count = count + 1`;

const MARK_ORDER = `INSERT INTO ${ORDER} VALUES (1, ?1, ?2, 0)
  ON CONFLICT DO UPDATE SET node = ?1, seal = ?2, count = count + 1`;

const ADD_REVISION = `INSERT OR IGNORE INTO ${SCHEMA} VALUES (?, ?)`;

const NEXT_ROWS = `FROM ${ROWS} WHERE object = ?1 AND key > ?2 ORDER BY key`;
const SELECT_PAGE = `SELECT * ${NEXT_ROWS} LIMIT 1 + (
  SELECT count(*) FROM (SELECT sum(size) OVER (ROWS UNBOUNDED PRECEDING) AS total FROM (
    SELECT length(key) + ifnull(length(data), 0) AS size ${NEXT_ROWS} LIMIT ${BATCH.rows}
  )) WHERE total < ${BATCH.bytes})`;

/** A batch of complete transactions read from one shard's change stream. */
export interface Received {
  readonly parts: readonly Part[];
  /** The log index after which to continue reading. */
  readonly through: number;
  /** The names of the shard's tables that have changed. */
  readonly news: ReadonlySet<string>;
  /** The state of the tenure after the last of the transactions that has one. */
  readonly tenure: SidecarTenure | null;
  /** Whether reading stopped at the size of a batch. */
  readonly isFull: boolean;
  /** Whether the stream had nothing new, not even the start of a transaction. */
  readonly isCaughtUp: boolean;
}

/** Reads and writes the rows and the schema stored in the cluster. Every write is idempotent. */
export class Store {
  readonly #shards: Shards;
  /** Changes that `wait` has fetched and `receive` has not consumed yet, by shard. */
  readonly #ahead = new Map<number, HistoryPart & { readonly after: number }>();
  /** For each shard, the log index of this sidecar's last write to it. */
  readonly #written: number[] = [];
  /** Whether the last write is known to have succeeded. */
  #isConfirmed = false;

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  /** Creates the tables of a shard. Returns a log index from which its changes can be read. */
  async prepare(shard: number): Promise<number> {
    this.#ahead.delete(shard);
    const create = CREATE_TABLES.map((sql): Change => [sql]);
    const { index } = await this.commit(shard, [[...create, [MARK_SENDER, 0n]]]);
    this.#written[shard] = index;
    return index;
  }

  /** Returns the schema revisions after the first `count` revisions. */
  async revisionsAfter(count: number): Promise<readonly Revision[]> {
    const values = await this.read(0, [`SELECT revision FROM ${SCHEMA} WHERE number > ?`, count]);
    return values.map((text) => decodeRevision(String(text)));
  }

  /**
   * Appends `revisions` to the schema history stored in the cluster. Does nothing if the revision
   * number of `revisions[0]` is already taken.
   */
  async propose(revisions: readonly Revision[]): Promise<void> {
    const sql = `INSERT INTO ${SCHEMA} SELECT value ->> 'number', value FROM json_each(?1)
      WHERE (SELECT count(*) FROM ${SCHEMA}) < ?1 ->> '$[0].number'`;
    await this.commit(0, [[[sql, `[${revisions.map(encodeRevision).join()}]`]]]);
  }

  /**
   * Writes rows to the cluster, distributed over `count` shards, in one transaction per shard. A
   * row replaces a stored row only if it is newer. All shards must have been prepared.
   */
  async write(
    rows: Iterable<Row>,
    {
      sender,
      node,
      count,
    }: { readonly sender: number; readonly node: string; readonly count: number },
  ): Promise<void> {
    const mark: Change = [MARK_SENDER, BigInt(sender)];
    if (count === 1) {
      await this.commit(0, requestsOf(rows, [mark]));
      return;
    }
    const write = async ([shard, some]: [number, Row[]], seal: string | null): Promise<void> => {
      const marks: Change[] = [mark, [MARK_ORDER, node, seal]];
      this.#written[shard] = (await this.commit(shard, requestsOf(some, marks))).index;
    };
    const parts = [...Map.groupBy(rows, (row) => shardOf(row, count))];
    if (parts[0] === undefined) return;
    const last = (this.#isConfirmed ? parts.pop() : undefined) ?? [parts[0][0], []];
    this.#isConfirmed = false;
    for (const outcome of await Promise.allSettled(parts.map((part) => write(part, null))))
      if (outcome.status === 'rejected') throw QuorliteError.from(outcome.reason, 'sql');
    await write(last, JSON.stringify(this.#written.slice(0, count)));
    this.#isConfirmed = true;
  }

  /**
   * Writes rows and revisions of a tenure. All go to the first shard, as one transaction.
   *
   * @throws {QuorliteError} `forbidden` if the term `writer` is over
   */
  async append(
    rows: Iterable<Row>,
    { marks, writer }: { readonly marks: readonly Change[]; readonly writer: number },
  ): Promise<void> {
    await this.commit(0, requestsOf(rows, marks), writer);
  }

  /** Returns the next page of a table's rows in a shard, in key order; empty at the end. */
  async page(
    shard: number,
    { object, after }: { readonly object: number; readonly after: Key | null },
  ): Promise<readonly Row[]> {
    const values = await this.read(shard, [SELECT_PAGE, BigInt(object), after ?? -Infinity]);
    return Array.from({ length: values.length / ROW_WIDTH }, (_, at) =>
      storedRow(values.slice(at * ROW_WIDTH, (at + 1) * ROW_WIDTH)),
    );
  }

  /** Waits until this node has applied a shard's committed entries. Returns the index reached. */
  async catchUp(shard: number): Promise<number> {
    return (await this.#shards.query({ shard, work: encodeWork(workOf([], false)) })).index;
  }

  /** Resolves when a shard has changes after the index `after`, or after a timeout. */
  async wait(shard: number, { after }: { readonly after: number }): Promise<void> {
    const part = await this.#shards.changes({ shard, after, waits: true });
    if (part.records.length > 0) this.#ahead.set(shard, { ...part, after });
  }

  /**
   * Reads a shard's transactions after the log index `after`, omitting rows sent by `sender`, or
   * all rows if that is null.
   *
   * @throws {QuorliteError} `not-kept` if the cluster no longer has these changes
   */
  async receive(
    shard: number,
    { after, sender }: { readonly after: number; readonly sender: number | null },
  ): Promise<Received> {
    const parts: Part[] = [];
    const news = new Set<string>();
    const begin = (): Draft => ({
      rows: [],
      node: null,
      seal: null,
      tenure: null,
      isOwn: sender === null,
    });
    let tenure: SidecarTenure | null = null;
    let [draft, isOpen, count, start] = [begin(), false, 0, after];
    for (let from = after; ;) {
      const ahead = this.#ahead.get(shard);
      this.#ahead.delete(shard);
      const { records, through } =
        ahead?.after === from ? ahead : await this.#shards.changes({ shard, after: from });
      for (const { bytes, index } of records) {
        const reader = new ChangesReader(bytes);
        for (const change of reader.items()) {
          isOpen = change !== null;
          if (change === null) {
            const { rows, node, seal } = draft;
            if (rows.length > 0 || seal !== null)
              parts.push({ shard, after: start, index, rows, node, seal });
            count += rows.length;
            tenure = draft.tenure ?? tenure;
            draft = begin();
          } else if (change.kind !== 'schema' && change.after !== null) {
            news.add(change.table.name);
            note(draft, { table: change.table.name, values: change.after.values, sender });
          }
        }
        if (!reader.isWhole) throw malformedRow();
        if (isOpen) continue;
        start = index;
        if (count >= BATCH.rows)
          return { parts, through: index, news, tenure, isFull: true, isCaughtUp: false };
      }
      if (!isOpen)
        return { parts, through, news, tenure, isFull: false, isCaughtUp: through === after };
      // Only the start of a transaction could be read, because this node has not applied the rest
      // yet. Return no rows, so that the next call reads the transaction from its start.
      if (records.length === 0)
        return { parts: [], through: after, news, tenure: null, isFull: false, isCaughtUp: false };
      from = through;
    }
  }

  /** Returns the members of the cluster. */
  members(): ReturnType<Shards['members']> {
    return this.#shards.members();
  }

  /** Runs a linearizable query, and returns the values of all its rows. */
  async read(shard: number, statement: Change): Promise<readonly Value[]> {
    return valuesOf(
      await this.#shards.query({ shard, work: encodeWork(workOf([statement], false)) }),
    );
  }

  /**
   * Executes `requests` as one transaction. To save time, the next request is encoded while the
   * cluster executes the current one. `writer` is the term of a tenure's transaction.
   */
  async commit(
    shard: number,
    requests: Iterable<readonly Change[]>,
    writer?: number,
  ): Promise<Reply> {
    let transaction: string | null = null;
    const encode = (changes: readonly Change[], isAtomic: boolean): Uint8Array =>
      encodeWork({ ...workOf(changes, isAtomic), writer });
    const execute = async (work: Uint8Array, mayStayOpen: boolean): Promise<Reply> => {
      const reply = await this.#shards.execute({ shard, work, transaction, mayStayOpen });
      transaction = reply.transaction;
      valuesOf(reply);
      return reply;
    };
    let held: readonly Change[] | null = null;
    let running = null as Promise<Reply> | null;
    const sendPart = async (part: readonly Change[]): Promise<void> => {
      const work = encode(running === null ? [['BEGIN IMMEDIATE'], ...part] : part, false);
      await running;
      running = execute(work, true);
    };
    try {
      for (const request of requests) {
        if (held !== null) await sendPart(held);
        held = request;
      }
      if (running === null) return await execute(encode(held ?? [], true), false);
      await sendPart(held ?? []);
      await running;
      return await execute(encode([['COMMIT']], false), false);
    } finally {
      await running?.catch(() => {});
      if (transaction !== null) await this.#shards.abandon({ shard, transaction });
    }
  }
}

/** A transaction that is being read. */
interface Draft {
  readonly rows: Row[];
  node: string | null;
  seal: readonly number[] | null;
  tenure: SidecarTenure | null;
  isOwn: boolean;
}

function note(
  draft: Draft,
  {
    table,
    values,
    sender,
  }: { readonly table: string; readonly values: readonly Value[]; readonly sender: number | null },
): void {
  if (table === ROWS && !draft.isOwn) draft.rows.push(storedRow(values));
  else if (table === SENDER) draft.isOwn ||= values[1] === sender;
  else if (table === TENURES) draft.tenure = tenuresOf(values)[0] ?? null;
  else if (table === ORDER) {
    draft.node = String(values[1]);
    draft.seal = JSON.parse(String(values[2])) as number[] | null;
  }
}

const hashed = new ByteWriter();

/** Returns the shard that stores a row, chosen by hashing the table id and the primary key. */
export function shardOf({ object, key }: Pick<Row, 'object' | 'key'>, count: number): number {
  hashed.reset();
  return hashOf(writeCell(hashed.varint(object), key).view()) % count;
}

function* requestsOf(rows: Iterable<Row>, marks: readonly Change[]): Generator<readonly Change[]> {
  let statements: Change[] = [...marks];
  let values: Value[] = [];
  let [count, bytes] = [0, 0];
  const take = (): readonly Change[] => {
    while (values.length > 0) statements.push([UPSERT_ONE, ...values.splice(0, ROW_WIDTH)]);
    const taken = statements;
    [statements, count, bytes] = [[], 0, 0];
    return taken;
  };
  for (const row of rows) {
    const revision = revisionIn(row);
    if (revision !== null) {
      statements.push([ADD_REVISION, revision.number, encodeRevision(revision)]);
      continue;
    }
    if (count >= BATCH.rows || (count > 0 && bytes + sizeOf(row) > BATCH.bytes)) yield take();
    count++;
    bytes += sizeOf(row);
    values.push(row.object, row.key, row.time, row.hash, row.revision, row.data);
    if (values.length < STATEMENT_ROWS * ROW_WIDTH) continue;
    statements.push([UPSERT_MANY, ...values]);
    values = [];
  }
  yield take();
}

function upsertSql(rows: number): string {
  return `INSERT INTO ${ROWS} VALUES ${Array.from({ length: rows }, () => '(?,?,?,?,?,?)').join()}
    ON CONFLICT DO UPDATE SET time = excluded.time, hash = excluded.hash,
    revision = excluded.revision, data = excluded.data WHERE ${IS_NEWER}`;
}

/** The values of the last result. @throws {QuorliteError} `sql` when a statement has failed */
function valuesOf({ body }: Reply): readonly Value[] {
  let values: readonly Value[] = [];
  for (const result of readTyped(body, false)) {
    if (result.kind === 'error') throw new QuorliteError('sql', result.message);
    values = result.values;
  }
  return values;
}
