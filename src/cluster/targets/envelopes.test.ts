import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { VERSION } from '../../base/pure/version.ts';
import type { Envelope } from '../../sqlite/request/sink-settings.ts';
import { encode, type EntryChanges, type Parcel } from './envelopes.ts';

const TABLE = {
  name: 'city',
  columns: [
    { name: 'id', keyPlace: 1, isGenerated: false },
    { name: 'name', keyPlace: 0, isGenerated: false },
  ],
};
const OSLO = { rowid: 3, values: [3, 'Oslo'] };
const OTHER = { rowid: 4, values: [4, Uint8Array.of(255)] };

const ENTRIES: readonly EntryChanges[] = [
  {
    index: 7,
    timeMs: 5,
    transactions: [{ id: '7', changes: [{ kind: 'schema', sql: 'DROP TABLE x' }] }],
  },
  {
    index: 8,
    timeMs: 6,
    transactions: [
      {
        id: '8.1',
        changes: [{ kind: 'insert', table: TABLE, before: null, after: OSLO }],
      },
      {
        id: '8',
        changes: [
          { kind: 'update', table: TABLE, before: OSLO, after: OTHER },
          { kind: 'delete', table: TABLE, before: OTHER, after: null },
        ],
      },
    ],
  },
];

function sourceOf(
  envelope: Envelope,
  more: object = {},
  node = 'n1',
): Parameters<typeof encode>[1] {
  return { database: 'main', node, sink: { envelope, service: '', rowidsOnly: false, ...more } };
}

function whole(envelope: Envelope, more: object = {}, entries = ENTRIES): Parcel | undefined {
  return encode(entries, sourceOf(envelope, more), { bytesMax: 1e6, isBatched: true }).parcels[0];
}

test('the rqlite format has one payload item per log entry, and omits schema changes', () => {
  const encoded = whole('rqlite');
  assert.deepEqual(JSON.parse(encoded?.body ?? ''), {
    node_id: 'n1',
    payload: [
      {
        index: 8,
        commit_timestamp: 6,
        events: [
          { op: 'INSERT', table: 'city', new_row_id: 3, after: { id: 3, name: 'Oslo' } },
          {
            op: 'UPDATE',
            table: 'city',
            new_row_id: 4,
            old_row_id: 3,
            before: { id: 3, name: 'Oslo' },
            after: { id: 4, name: '/w==' },
          },
          { op: 'DELETE', table: 'city', old_row_id: 4, before: { id: 4, name: '/w==' } },
        ],
      },
    ],
  });
  const sink = { service: 'shop', rowidsOnly: true };
  const short = whole('rqlite', sink)?.body ?? '';
  assert.match(short, /^\{"service_id":"shop","node_id":"n1","payload":/);
  assert.match(short, /\{"op":"INSERT","table":"city","new_row_id":3\}/);
  assert.equal(whole('rqlite', {}, ENTRIES.slice(0, 1)), undefined);
});

test('the Debezium format has one message per row, each with a unique id', () => {
  const { messages = [] } = whole('debezium') ?? {};
  assert.deepEqual(
    messages.map(({ id, table }) => [id, table]),
    [
      ['8.1-0', 'city'],
      ['8-0', 'city'],
      ['8-1', 'city'],
      ['8-2', 'city'],
    ],
  );
  // An update of the key is a delete and an insert.
  assert.match(messages[1]?.text ?? '', /^\{"key":\{"id":3\},.*"after":null,.*"op":"d"/);
  assert.match(messages[0]?.text ?? '', /"transaction":\{"id":"8.1",/);
  const [short] = whole('debezium', { rowidsOnly: true })?.messages ?? [];
  assert.match(short?.text ?? '', /^\{"key":\{"id":3\},"before":null,"after":null,/);
  assert.deepEqual(JSON.parse(messages[2]?.text ?? ''), {
    key: { id: 4 },
    before: null,
    after: { id: 4, name: '/w==' },
    source: {
      version: VERSION,
      connector: 'quorlite',
      name: '',
      ts_ms: 6,
      snapshot: 'false',
      db: 'main',
      table: 'city',
      index: 8,
    },
    op: 'c',
    ts_ms: 6,
    transaction: { id: '8', total_order: 2, data_collection_order: 2 },
  });
});

test('the default envelope has the format of GET /db/changes, plus the source', () => {
  const encoded = whole('quorlite');
  const [first] = encoded?.messages ?? [];
  assert.equal(
    first?.text,
    '{"service":"","node":"n1","database":"main","id":"7","time":5,' +
      '"changes":[{"op":"schema","sql":"DROP TABLE x"}]}',
  );
  assert.equal((JSON.parse(encoded?.body ?? '') as unknown[]).length, 3);
});

test('rows are sent in order within the limit, and an id always has the same rows', async () => {
  const size = fc.oneof(fc.nat(50), fc.nat(3000), fc.integer({ min: 3400, max: 3700 }));
  const sizes = fc.array(fc.array(size, { minLength: 1 }), { minLength: 1, maxLength: 4 });
  const envelopes = fc.constantFrom<Envelope>('quorlite', 'rqlite', 'debezium');
  const rowsIn = (text: string): number[] =>
    [...text.matchAll(/"(?:after|key)":\{"id":(\d+)/g), ...text.matchAll(/"new_row_id":(\d+),"e/g)]
      .toSorted((a, b) => a.index - b.index)
      .map(([, id]) => Number(id));
  await fc.assert(
    fc.property(sizes, envelopes, fc.boolean(), (lengths, envelope, isBatched) => {
      let count = 0;
      const entries = lengths.map((rows, index) => {
        const changes = rows.map((length) => {
          const after = { rowid: ++count, values: [count, 'é'.repeat(length)] };
          return { kind: 'insert', table: TABLE, before: null, after } as const;
        });
        return { index, timeMs: 1, transactions: [{ id: String(index), changes }] };
      });
      const shape = { bytesMax: 8192, isBatched };
      const { parcels, lost } = encode(entries, sourceOf(envelope, {}, 'n'.repeat(255)), shape);
      for (const { body } of parcels) assert.ok(Buffer.byteLength(body) <= shape.bytesMax);
      const all = parcels.map(({ body }) => JSON.stringify(JSON.parse(body))).join();
      const expected = Array.from({ length: count }, (_, at) => at + 1);
      assert.deepEqual([...new Set(rowsIn(all))], expected);
      assert.equal(all.split('"error":').length - 1, lost.length);
      assert.equal(
        all.split('"name":"é').length - 1 + lost.length,
        lengths.flat().filter(Boolean).length,
      );
      if (isBatched) return;
      // Another leader has another name, and cuts its batches elsewhere.
      const other = entries.flatMap((entry) => encode([entry], sourceOf(envelope), shape).parcels);
      const [own, others] = [parcels, other].map((list) =>
        list.flatMap(({ messages }) => messages.map(({ id, text }) => [id, rowsIn(text)] as const)),
      );
      assert.deepEqual(own, others);
      assert.equal(new Set(own?.map(([id]) => id)).size, own?.length);
    }),
  );
});
