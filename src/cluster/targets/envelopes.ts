/**
 * Encodes changes for a receiver. A message with a given id has the same changes on every node and
 * in every batch, because receivers drop ids that they know.
 */

import { VERSION } from '../../base/pure/version.ts';
import { changeJson, keyJson, rowJson, transactionJsonOf } from '../../database/changes/json.ts';
import { PART_CHANGES_MAX } from '../../database/changes/transactions.ts';
import type { Envelope, SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Change } from '../../sqlite/rows/reader.ts';

/** The changes of one log entry that match a sink's filters. */
export interface EntryChanges {
  readonly index: number;
  readonly timeMs: number;
  /** The whole transactions that end in the entry; at least one. */
  readonly transactions: readonly { readonly id: string; readonly changes: readonly Change[] }[];
}

/** Where changes come from. */
export interface Source {
  readonly database: string;
  readonly node: string;
  readonly sink: Pick<SinkSettings, 'envelope' | 'service' | 'rowidsOnly'>;
}

/** What a receiver accepts at once. */
export interface Shape {
  readonly bytesMax: number;
  /** Whether a parcel may have several messages. */
  readonly isBatched: boolean;
}

/** A message for sinks that receive individual messages instead of batches. */
export interface Message {
  /** An id for detecting duplicates. It stays the same when the message is sent again. */
  readonly id: string;
  /** The changed table; null if the message can cover several tables. */
  readonly table: string | null;
  readonly text: string;
}

/** What is sent at once, both as individual messages and as one JSON document. */
export interface Parcel {
  readonly messages: readonly Message[];
  readonly body: string;
}

/** A batch of changes, ready to be sent in this order. */
export interface Encoded {
  readonly parcels: readonly Parcel[];
  /** Describes each change that is too large, and is sent without its values. */
  readonly lost: readonly string[];
}

/** Space for the text around the changes of a message, apart from `service`. */
const FRAME_BYTES = 1024;

type Row = Exclude<Change, { readonly kind: 'schema' }>;

/** What an envelope needs besides the changes. */
interface Writing extends Source {
  /** The space for the changes of one message. */
  readonly roomBytes: number;
  readonly lost: string[];
}

/** Encodes a batch in the sink's envelope. No parcel is larger than `shape` allows. */
export function encode(entries: readonly EntryChanges[], source: Source, shape: Shape): Encoded {
  const { envelope, service } = source.sink;
  const roomBytes = shape.bytesMax - FRAME_BYTES - Buffer.byteLength(JSON.stringify(service));
  const writing: Writing = { ...source, roomBytes, lost: [] };
  const items = entries.flatMap((entry) => ENVELOPES[envelope](entry, writing));
  const countMax = shape.isBatched ? Infinity : 1;
  const parcels = cut(items, ({ text }) => text, { roomBytes, countMax }).map((messages) => {
    const body = `[${messages.map(({ text }) => text).join()}]`;
    if (envelope !== 'rqlite') return { messages, body };
    const from = service === '' ? '' : `"service_id":${JSON.stringify(service)},`;
    const text = `{${from}"node_id":${JSON.stringify(source.node)},"payload":${body}}`;
    return { messages: [{ id: messages.at(-1)?.id ?? '', table: null, text }], body: text };
  });
  return { parcels, lost: writing.lost };
}

const ENVELOPES: Readonly<
  Record<Envelope, (entry: EntryChanges, writing: Writing) => readonly Message[]>
> = { quorlite, rqlite, debezium };

/** Encodes transactions in the format of `GET /db/changes`. */
function quorlite({ transactions, timeMs }: EntryChanges, writing: Writing): Message[] {
  const { database, node, sink, roomBytes } = writing;
  const about = JSON.stringify({ service: sink.service, node, database }).slice(1, -1);
  return transactions.flatMap(({ id, changes }) => {
    const texts = changes.map((change) =>
      fit(change, { id, writing }, (short) => {
        if (short === null) return changeJson(change);
        const table = change.kind === 'schema' ? '' : `"table":${JSON.stringify(short.table)},`;
        return `{"op":"${change.kind}",${table}"key":${short.key},"error":${short.error}}`;
      }),
    );
    return cut(texts, String, { roomBytes, countMax: PART_CHANGES_MAX }).map((part, at, all) => {
      const json = transactionJsonOf(at === all.length - 1 ? id : null, timeMs, part);
      return { id: `${id}-${at}`, table: null, text: `{${about},${json.slice(1)}` };
    });
  });
}

const OPERATION = { insert: 'INSERT', update: 'UPDATE', delete: 'DELETE' } as const;

/** Encodes the items of rqlite's payload: one for each log entry, unless that is too large. */
function rqlite({ index, timeMs, transactions }: EntryChanges, writing: Writing): Message[] {
  const events = transactions.flatMap(({ id, changes }) =>
    rowsIn(changes).map((row) =>
      fit(row, { id, writing }, (short) => {
        const { kind, table, before, after } = row;
        const name = JSON.stringify(short?.table ?? table.name);
        const parts = [`"op":"${OPERATION[kind]}"`, `"table":${name}`];
        const hasValues = short === null && !writing.sink.rowidsOnly;
        if (after !== null) parts.push(`"new_row_id":${after.rowid}`);
        if (before !== null) parts.push(`"old_row_id":${before.rowid}`);
        if (before !== null && hasValues) parts.push(`"before":${rowJson(table, before, 'text')}`);
        if (after !== null && hasValues) parts.push(`"after":${rowJson(table, after, 'text')}`);
        if (short !== null) parts.push(`"error":${short.error}`);
        return `{${parts.join()}}`;
      }),
    ),
  );
  return cut(events, String, { ...writing, countMax: Infinity }).map((part, at) => ({
    id: `${transactions[0]?.id ?? ''}-${at}`,
    table: null,
    text: `{"index":${index},"commit_timestamp":${timeMs},"events":[${part.join()}]}`,
  }));
}

const DEBEZIUM = { insert: 'c', update: 'u', delete: 'd' } as const;

/** Encodes changes in Debezium's schemaless format, with one message per row. */
function debezium({ index, timeMs, transactions }: EntryChanges, writing: Writing): Message[] {
  const { database: db, sink } = writing;
  const about = { version: VERSION, connector: 'quorlite', name: sink.service, ts_ms: timeMs };
  return transactions.flatMap(({ id, changes }) => {
    const counts = new Map<string, number>();
    const rows = rowsIn(changes).flatMap(withStableKey);
    return rows.map((row, at) => {
      const { kind, table, before, after } = row;
      const count = (counts.get(table.name) ?? 0) + 1;
      counts.set(table.name, count);
      const transaction = JSON.stringify({ id, total_order: at + 1, data_collection_order: count });
      const text = fit(row, { id, writing }, (short) => {
        const json = (values: typeof before): string =>
          values === null || short !== null || sink.rowidsOnly
            ? 'null'
            : rowJson(table, values, 'text');
        const source = {
          ...about,
          snapshot: 'false',
          db,
          table: short?.table ?? table.name,
          index,
        };
        return (
          `{"key":${short?.key ?? keyOf(row, 'text')},"before":${json(before)},` +
          `"after":${json(after)},"source":${JSON.stringify(source)},"op":"${DEBEZIUM[kind]}",` +
          `"ts_ms":${timeMs},"transaction":${transaction}` +
          (short === null ? '}' : `,"error":${short.error}}`)
        );
      });
      return { id: `${id}-${at}`, table: table.name, text };
    });
  });
}

/** Debezium reports a change of the key as a delete and an insert, so that the old key ends. */
function withStableKey(row: Row): Row[] {
  const removed: Row = { ...row, kind: 'delete', after: null };
  if (row.kind !== 'update' || keyOf(removed, 'text') === keyOf(row, 'text')) return [row];
  return [removed, { ...row, kind: 'insert', before: null }];
}

function keyOf({ table, before, after }: Row, blobs: 'object' | 'text'): string {
  const row = after ?? before;
  return row === null ? 'null' : keyJson(table, row, blobs);
}

function rowsIn(changes: readonly Change[]): readonly Row[] {
  return changes.filter((change) => change.kind !== 'schema');
}

/** What is left of a change that is too large. `key` and `error` are JSON. */
interface Short {
  readonly table: string;
  readonly key: string;
  readonly error: string;
}

/** The longest key and table name in a `Short`, so that it fits the smallest allowed message. */
const SHORT_LENGTH_MAX = 256;

/** Encodes a change with `write`. If it does not fit a message, reports it and drops its values. */
function fit(
  change: Change,
  { id, writing }: { readonly id: string; readonly writing: Writing },
  write: (short: Short | null) => string,
): string {
  const text = write(null);
  const bytes = Buffer.byteLength(text);
  if (bytes <= writing.roomBytes) return text;
  const blobs = writing.sink.envelope === 'quorlite' ? 'object' : 'text';
  const [name, whole] =
    change.kind === 'schema' ? ['the schema', 'null'] : [change.table.name, keyOf(change, blobs)];
  const table = name.slice(0, SHORT_LENGTH_MAX);
  const key = whole.length > SHORT_LENGTH_MAX ? 'null' : whole;
  const error = `the change has ${bytes} bytes, and the receiver takes ${writing.roomBytes}`;
  // The status and the log are read by people who may not read the data, so they get no key.
  writing.lost.push(`Sent a change to ${table} in transaction ${id} without its values: ${error}`);
  return write({ table, key, error: JSON.stringify(error) });
}

/** Divides `items` into runs whose texts, joined by commas, fit the limits. */
function cut<Item>(
  items: readonly Item[],
  textOf: (item: Item) => string,
  { roomBytes, countMax }: { readonly roomBytes: number; readonly countMax: number },
): Item[][] {
  const runs: Item[][] = [];
  let used = 0;
  for (const item of items) {
    const bytes = Buffer.byteLength(textOf(item));
    const run = runs.at(-1);
    if (run !== undefined && run.length < countMax && used + 1 + bytes <= roomBytes) {
      run.push(item);
      used += 1 + bytes;
    } else {
      runs.push([item]);
      used = bytes;
    }
  }
  return runs;
}
