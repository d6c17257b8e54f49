import { Readable } from 'node:stream';

import { checkout } from '../../../scripts/release/checkout.ts';
import { toLibsql } from '../../../src/sdk/libsql/index.ts';
import * as current from '../../../src/sdk/remote/index.ts';
import { Program } from '../../cluster/program.ts';
import { METHOD, one } from '../../grpc/calls.ts';
import { ReflectionClient } from '../../grpc/reflection-client.ts';
import { Project } from '../../releases/project.ts';
import { releaseOf } from '../../releases/releases.ts';
import { type Attempt, type Call, type Calls, STATEMENT_FAILED } from './calls.ts';

type Library = typeof current;

/** The calls of the library, also of release 0.6, of the shell, and of grpc-js. */
export async function ownCalls(): Promise<Calls> {
  await using project = new Project(await checkout(releaseOf('0.6').commit));
  const old = await project.import<Library>('quorlite/client');
  return {
    'connect: execute': connected(current, (db, sql) => db.execute(sql)),
    'connect: transaction': connected(current, (db, sql) => db.transaction((t) => t.execute(sql))),
    'connect: streamed read': connected(current, (db, sql) =>
      Readable.from(db.stream(sql)).toArray(),
    ),
    'toLibsql: batch': connected(current, (db, sql) => toLibsql(db).batch([sql], 'write')),
    '0.6 connect: execute': connected(old, (db, sql) => db.execute(sql)),
    'QuorliteClient: request': deprecated(current, 'request'),
    '0.6 QuorliteClient: execute': deprecated(old, 'execute'),
    '0.6 QuorliteClient: read': deprecated(old, 'query'),
    'shell: write': shell,
    'shell: read': shell,
    'gRPC: Execute': grpc(METHOD.execute, ({ sql }) => [one(sql)]),
    'gRPC: Batch': grpc(METHOD.batch, ({ sql }) => [{ statements: [{ sql }], atomic: true }]),
    'gRPC: Transaction': grpc(METHOD.transaction, ({ sql }) => [one(sql), one('COMMIT')]),
    'gRPC: read': grpc(METHOD.query, ({ sql, minIndex }) => [
      { ...one(sql), allow_stale: minIndex > 0, min_index: minIndex },
    ]),
  };
}

function connected(
  { connect }: Library,
  run: (db: ReturnType<Library['connect']>, sql: string) => Promise<unknown>,
): Call {
  return async ({ url, sql, timeoutMs }) => {
    await using db = connect({ nodes: [url], discover: false, timeoutMs });
    await run(db, sql);
  };
}

/** An error among this client's results promises that the statement failed, and changed nothing. */
function deprecated(library: Library, method: 'execute' | 'query' | 'request'): Call {
  return async ({ url, sql, timeoutMs }) => {
    // oxlint-disable-next-line typescript/no-deprecated
    await using client = new library.QuorliteClient({
      endpoints: [url],
      discover: false,
      timeoutMs,
    });
    const [result] = (await client[method]([sql])).results;
    if (result?.kind === 'error') throw new Error(`${STATEMENT_FAILED}: ${JSON.stringify(result)}`);
  };
}

async function shell({ url, sql, timeoutMs }: Attempt): Promise<void> {
  const args = ['shell', url, '--timeout', `${timeoutMs}ms`, '--command', sql];
  const { code, stderr } = await new Program(args).ended();
  if (code !== 0) throw new Error(stderr);
}

function grpc(method: string, requestsOf: (attempt: Attempt) => readonly object[]): Call {
  return async (attempt) => {
    using client = new ReflectionClient(new URL(attempt.url).host);
    const call = await client.open(method, { 'grpc-timeout': `${attempt.timeoutMs}m` });
    for (const request of requestsOf(attempt)) call.write(request);
    await call.end().toArray();
  };
}
