// Tier: long

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import {
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
  TracerProvider,
} from '@opentelemetry/sdk-trace';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { open } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';

const exporter = new InMemorySpanExporter();
const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] });
trace.setGlobalTracerProvider(provider);
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());

const root = await mkdtemp(join(tmpdir(), 'quorlite-tracing-'));
const [port = 0] = await findFreePorts(1);
const listen = `127.0.0.1:${port}`;
const db = await open({ directory: join(root, 'data'), http: { listen } });
after(async () => {
  await db.close();
  await rm(root, { recursive: true });
});

/** Runs `work` and returns its spans in the order in which they ended. */
async function spansOf(work: () => Promise<unknown>): Promise<readonly ReadableSpan[]> {
  exporter.reset();
  await work();
  return exporter.getFinishedSpans();
}

test('a library request creates a span that contains no SQL values', async () => {
  const spans = await spansOf(async () => {
    await db.execute`CREATE TABLE city (name TEXT, n2 INT)`;
    await db.execute`INSERT INTO city VALUES (${'secret'}, ${1})`;
    await db.execute("INSERT INTO city VALUES ('it''s secret', 12.5), (x'00', 0x1f)");
    await db.query('SELECT n2 FROM "city"');
  });
  assert.deepEqual(
    spans.map(({ name, attributes }) => [name, attributes['db.query.text']]),
    [
      ['CREATE', 'CREATE TABLE city (name TEXT, n2 INT)'],
      ['INSERT', 'INSERT INTO city VALUES (? , ? )'],
      ['INSERT', 'INSERT INTO city VALUES (?, ?), (x?, ?)'],
      ['SELECT', 'SELECT n2 FROM "city"'],
    ],
  );
  const { kind, attributes } = spans[0] ?? assert.fail();
  assert.equal(kind, SpanKind.CLIENT);
  assert.deepEqual([attributes['db.system.name'], attributes['db.namespace']], ['sqlite', 'main']);
});

test('a span records the error of a failed request, including a streamed one', async () => {
  const spans = await spansOf(async () => {
    await assert.rejects(db.query`SELECT * FROM nothing`);
    for await (const _ of db.stream`SELECT 1`) assert(true);
    await assert.rejects(db.database('nothing').query`SELECT 1`);
  });
  assert.deepEqual(
    spans.map(({ status, attributes }) => [status.code, attributes['error.type']]),
    [
      [SpanStatusCode.ERROR, 'SQLITE_ERROR'],
      [SpanStatusCode.UNSET, undefined],
      [SpanStatusCode.ERROR, 'unknown-database'],
    ],
  );
  assert.equal(spans.at(-1)?.attributes['db.namespace'], 'nothing');
});

test('a server continues the trace of its client', async () => {
  await using remote = connect({ nodes: [listen], discover: false });
  const spans = await spansOf(async () => {
    await remote.query`SELECT 1`;
    for await (const _ of remote.stream`SELECT 1`) assert(true);
    await remote.databases.list();
  });
  const [read, client, cursor, stream, list] = spans;
  assert.deepEqual(
    [read, client, cursor, stream, list].map((span) => span?.name),
    ['POST /v3/pipeline', 'SELECT', 'POST /v3/cursor', 'SELECT', 'GET /databases'],
  );
  assert.equal(read?.kind, SpanKind.SERVER);
  assert.equal(read.attributes['http.response.status_code'], 200);
  assert.equal(read.parentSpanContext?.spanId, client?.spanContext().spanId);
  assert.equal(cursor?.parentSpanContext?.spanId, stream?.spanContext().spanId);
  assert.equal(list?.parentSpanContext, undefined);
});
