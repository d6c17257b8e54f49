// Names the types that later releases export with a wider meaning, or from both export paths.

import assert from 'node:assert/strict';

import type { ReadLevel as NodeLevel, Statement, Value } from 'quorlite';
import type { CallOptions, ReadLevel, ReadOptions, WriteOptions } from 'quorlite/client';
import { QuorliteClient } from 'quorlite/client';

const levels: Record<NodeLevel, ReadLevel> = {
  none: 'auto',
  weak: 'weak',
  linearizable: 'linearizable',
  strong: 'strong',
};
const values: readonly Value[] = [null, 1n, 1.5, 'text', new Uint8Array(1)];
const statement: Statement = { sql: 'SELECT ?, ?, ?, ?, ?', positional: values, named: [] };
const call: CallOptions = { timeoutMs: 1000, signal: AbortSignal.abort() };
const write: WriteOptions = { ...call, transaction: true };
const read: ReadOptions = { ...write, transaction: false, level: levels.none, freshnessMs: 1 };

const client = new QuorliteClient({ endpoints: [`127.0.0.1:${process.env['PORT']}`] });
await assert.rejects(client.query({ sql: statement.sql, params: values }, read), {
  name: 'AbortError',
});
client.close();
