import { VERSION } from '../../base/pure/version.ts';
import { rowJson, transactionJson } from '../../database/changes/json.ts';
import type { ChangedTransaction } from '../../database/changes/transactions.ts';
import type { Envelope, SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Change } from '../../sqlite/rows/reader.ts';

/** The changes of one log entry that match a sink's filters. */
export interface EntryChanges {
  readonly index: number;
  readonly timeMs: number;
  /** The entry's transactions; at least one. Large transactions are split into parts. */
  readonly transactions: readonly ChangedTransaction[];
}

/** Where changes come from. */
export interface Source {
  readonly database: string;
  readonly node: string;
  readonly sink: Pick<SinkSettings, 'service' | 'rowidsOnly'>;
}

/** A message for sinks that receive individual messages instead of batches. */
export interface Message {
  /** An id for detecting duplicates. It stays the same when the message is sent again. */
  readonly id: string;
  /** The changed table; null if the message can cover several tables. */
  readonly table: string | null;
  readonly text: string;
}

/** A batch, encoded both as individual messages and as one document. */
export interface Encoded {
  readonly messages: readonly Message[];
  /** The whole batch as one JSON document. */
  readonly body: string;
}

type Row = Exclude<Change, { readonly kind: 'schema' }>;

/** The batch encoder of each envelope format. An encoder returns null if it has nothing to send. */
export const ENVELOPES: Readonly<
  Record<Envelope, (entries: readonly EntryChanges[], source: Source) => Encoded | null>
> = { quorlite, rqlite, debezium };

/** Encodes transactions in the format of `GET /db/changes`. */
function quorlite(entries: readonly EntryChanges[], source: Source): Encoded {
  const { database, node, sink } = source;
  const about = JSON.stringify({ service: sink.service, node, database }).slice(1, -1);
  const messages = entries.flatMap(({ index, transactions }) =>
    transactions.map((transaction, at): Message => {
      const id = transaction.id ?? `${index}-${at}`;
      const text = `{${about},${transactionJson(transaction).slice(1)}`;
      return { id, table: null, text };
    }),
  );
  return { messages, body: `[${messages.map(({ text }) => text).join()}]` };
}

const OPERATION = { insert: 'INSERT', update: 'UPDATE', delete: 'DELETE' } as const;

/** Encodes changes in rqlite's format, with one payload item per log entry. */
function rqlite(entries: readonly EntryChanges[], { node, sink }: Source): Encoded | null {
  const payload = entries.flatMap(({ index, timeMs, transactions }) => {
    const events = rowsIn(transactions).map((change) => rqliteEvent(change, sink.rowidsOnly));
    if (events.length === 0) return [];
    return `{"index":${index},"commit_timestamp":${timeMs},"events":[${events.join()}]}`;
  });
  if (payload.length === 0) return null;
  const service = sink.service === '' ? '' : `"service_id":${JSON.stringify(sink.service)},`;
  const head = `{${service}"node_id":${JSON.stringify(node)},"payload":`;
  const text = `${head}[${payload.join()}]}`;
  return { messages: [{ id: String(entries.at(-1)?.index), table: null, text }], body: text };
}

function rqliteEvent({ kind, table, before, after }: Row, rowidsOnly: boolean): string {
  const parts = [`"op":"${OPERATION[kind]}"`, `"table":${JSON.stringify(table.name)}`];
  if (after !== null) parts.push(`"new_row_id":${after.rowid}`);
  if (before !== null) parts.push(`"old_row_id":${before.rowid}`);
  if (before !== null && !rowidsOnly) parts.push(`"before":${rowJson(table, before, 'text')}`);
  if (after !== null && !rowidsOnly) parts.push(`"after":${rowJson(table, after, 'text')}`);
  return `{${parts.join()}}`;
}

const DEBEZIUM = { insert: 'c', update: 'u', delete: 'd' } as const;

/** Encodes changes in Debezium's schemaless format, with one message per row. */
function debezium(entries: readonly EntryChanges[], { database, sink }: Source): Encoded | null {
  const messages = entries.flatMap(({ index, timeMs, transactions }) =>
    rowsIn(transactions).map(({ kind, table, before, after }, at): Message => {
      const row = (values: typeof before): string =>
        values === null || sink.rowidsOnly ? 'null' : rowJson(table, values, 'text');
      const source = JSON.stringify({
        version: VERSION,
        connector: 'quorlite',
        name: sink.service,
        ts_ms: timeMs,
        snapshot: 'false',
        db: database,
        table: table.name,
        index,
      });
      const transaction = `{"id":"${index}","total_order":${at + 1}}`;
      const text =
        `{"before":${row(before)},"after":${row(after)},"source":${source},` +
        `"op":"${DEBEZIUM[kind]}","ts_ms":${timeMs},"transaction":${transaction}}`;
      return { id: `${index}-${at}`, table: table.name, text };
    }),
  );
  if (messages.length === 0) return null;
  return { messages, body: `[${messages.map(({ text }) => text).join()}]` };
}

function rowsIn(transactions: readonly ChangedTransaction[]): readonly Row[] {
  return transactions.flatMap(({ changes }) =>
    changes.filter((change) => change.kind !== 'schema'),
  );
}
