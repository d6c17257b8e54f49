import assert from 'node:assert/strict';
import { test } from 'node:test';

import { VERSION } from '../../base/pure/version.ts';
import { ENVELOPES, type EntryChanges } from './envelopes.ts';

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
    transactions: [{ id: '7', timeMs: 5, changes: [{ kind: 'schema', sql: 'DROP TABLE x' }] }],
  },
  {
    index: 8,
    timeMs: 6,
    transactions: [
      {
        id: '8.1',
        timeMs: 6,
        changes: [{ kind: 'insert', table: TABLE, before: null, after: OSLO }],
      },
      {
        id: '8',
        timeMs: 6,
        changes: [
          { kind: 'update', table: TABLE, before: OSLO, after: OTHER },
          { kind: 'delete', table: TABLE, before: OTHER, after: null },
        ],
      },
    ],
  },
];

const SOURCE = { database: 'main', node: 'n1', sink: { service: '', rowidsOnly: false } };

test('the rqlite format has one payload item per log entry, and omits schema changes', () => {
  const encoded = ENVELOPES.rqlite(ENTRIES, SOURCE);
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
  const short = ENVELOPES.rqlite(ENTRIES, { ...SOURCE, sink })?.body ?? '';
  assert.match(short, /^\{"service_id":"shop","node_id":"n1","payload":/);
  assert.match(short, /\{"op":"INSERT","table":"city","new_row_id":3\}/);
  assert.equal(ENVELOPES.rqlite(ENTRIES.slice(0, 1), SOURCE), null);
});

test('the Debezium format has one message per row, each with a unique id', () => {
  const { messages = [] } = ENVELOPES.debezium(ENTRIES, SOURCE) ?? {};
  assert.deepEqual(
    messages.map(({ id, table }) => [id, table]),
    [
      ['8-0', 'city'],
      ['8-1', 'city'],
      ['8-2', 'city'],
    ],
  );
  assert.deepEqual(JSON.parse(messages[1]?.text ?? ''), {
    before: { id: 3, name: 'Oslo' },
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
    op: 'u',
    ts_ms: 6,
    transaction: { id: '8', total_order: 2 },
  });
});

test('the default envelope has the format of GET /db/changes, plus the source', () => {
  const encoded = ENVELOPES.quorlite(ENTRIES, SOURCE);
  const [first] = encoded?.messages ?? [];
  assert.equal(
    first?.text,
    '{"service":"","node":"n1","database":"main","id":"7","time":5,' +
      '"changes":[{"op":"schema","sql":"DROP TABLE x"}]}',
  );
  assert.equal((JSON.parse(encoded?.body ?? '') as unknown[]).length, 3);
});
