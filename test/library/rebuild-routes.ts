/** The ways in which a client can send a script. Each goes on after an error where it can. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { WebSocket } from 'ws';

import { Client } from '../../src/cli/shell/client.ts';
import { Output } from '../../src/cli/shell/output.ts';
import { PLAIN } from '../../src/cli/shell/row-format.ts';
import { Session } from '../../src/cli/shell/session.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { toLibsql } from '../../src/sdk/libsql/client.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { dialog, METHOD, one } from '../grpc/calls.ts';
import { ReflectionClient } from '../grpc/reflection-client.ts';
import type { LibraryCluster } from './nodes.ts';

type Script = readonly string[];

/** One way to send a script. */
export interface Route {
  readonly name: string;
  /**
   * - `request`: one request, which may have its own BEGIN.
   * - `transaction`: the route adds a transaction.
   * - `stream`: a request for each statement, and a transaction can span them.
   * - `calls`: independent requests.
   */
  readonly kind: 'request' | 'transaction' | 'stream' | 'calls';
  readonly send: (script: Script) => Promise<unknown>;
}

/** Returns the routes to a cluster of one node with gRPC. `stack` closes their connections. */
export async function routesTo(
  url: string,
  cluster: LibraryCluster,
  stack: AsyncDisposableStack,
): Promise<Route[]> {
  const status = (await (await fetch(`${url}/status`)).json()) as { grpc: { addr: string } };
  return [
    ...rqliteRoutes(url),
    ...hranaRoutes('HTTP', (requests) =>
      post(`${url}/v3/pipeline`, JSON.stringify({ requests: [...requests, { type: 'close' }] })),
    ),
    ...hranaRoutes('WebSocket', (requests) => overSocket(url, requests)),
    ...grpcRoutes(stack.use(new ReflectionClient(status.grpc.addr))),
    ...libraryRoutes('open', cluster.node(0), cluster),
    ...libraryRoutes('connect', stack.use(connect({ nodes: [url] })), cluster),
    route('shell script', 'request', (script) => inShell(url, script, 'script')),
    route('shell with .bail off', 'request', (script) => inShell(url, script, 'no bail')),
    route('shell prompt', 'stream', (script) => inShell(url, script, 'prompt')),
  ];
}

/** Sends each item, whatever became of the previous one. */
export async function each<T>(items: readonly T[], send: (item: T) => unknown): Promise<void> {
  for (const item of items) await Promise.allSettled([Promise.resolve(item).then(send)]);
}

function route(name: string, kind: Route['kind'], send: Route['send']): Route {
  return { name, kind, send };
}

function textOf(script: Script): string {
  return script.map((sql) => `${sql};\n`).join('');
}

async function post(url: string, body: string): Promise<string> {
  const headers = { 'content-type': 'application/json' };
  return (await fetch(url, { method: 'POST', headers, body })).text();
}

function rqliteRoutes(url: string): Route[] {
  const paths = ['execute', 'request'].flatMap((path) =>
    ['', '?transaction', '?queue&wait', '?queue&wait&transaction'].map(
      (query) => `/db/${path}${query}`,
    ),
  );
  const routes = paths.flatMap((path) => {
    const send = (script: Script): Promise<string> => post(url + path, JSON.stringify(script));
    const kind = path.includes('transaction') ? 'transaction' : 'request';
    return [
      route(path, kind, send),
      route(`${path}, one text`, kind, (script) => send([textOf(script)])),
      route(`${path}, one by one`, 'calls', (script) => each(script, (sql) => send([sql]))),
      route(`${path}, in halves`, 'calls', (script) =>
        each([script.slice(0, 3), script.slice(3)], send),
      ),
    ];
  });
  return [
    ...routes,
    route('/db/load', 'request', (script) => post(`${url}/db/load`, textOf(script))),
  ];
}

function hranaRoutes(over: string, send: (requests: object[]) => Promise<unknown>): Route[] {
  const batch = (steps: object[]): Promise<unknown> => send([{ type: 'batch', batch: { steps } }]);
  const asLibsql = (script: Script): object[] => [
    { stmt: { sql: 'BEGIN' } },
    ...[...script, 'COMMIT'].map((sql, step) => ({
      stmt: { sql },
      condition: { type: 'ok', step },
    })),
    {
      stmt: { sql: 'ROLLBACK' },
      condition: { type: 'not', cond: { type: 'ok', step: script.length + 1 } },
    },
  ];
  return [
    route(`${over} execute`, 'stream', (script) =>
      send(script.map((sql) => ({ type: 'execute', stmt: { sql } }))),
    ),
    route(`${over} batch`, 'request', (script) => batch(script.map((sql) => ({ stmt: { sql } })))),
    route(`${over} batch with conditions`, 'transaction', (script) => batch(asLibsql(script))),
    route(`${over} sequence`, 'request', (script) =>
      send([{ type: 'sequence', sql: textOf(script) }]),
    ),
  ];
}

async function overSocket(url: string, requests: readonly object[]): Promise<void> {
  using stack = new DisposableStack();
  const socket = stack.adopt(new WebSocket(url, ['hrana3']), (open) => open.terminate());
  await once(socket, 'open');
  socket.send(JSON.stringify({ type: 'hello', jwt: null }));
  assert.match(String(await once(socket, 'message')), /hello_ok/);
  for (const request of [{ type: 'open_stream' }, ...requests, { type: 'close_stream' }]) {
    socket.send(
      JSON.stringify({ type: 'request', request_id: 1, request: { ...request, stream_id: 1 } }),
    );
    await once(socket, 'message');
  }
}

function grpcRoutes(client: ReflectionClient): Route[] {
  const batch = (script: Script, atomic: boolean): Promise<unknown> =>
    client.call(METHOD.batch, { statements: script.map((sql) => ({ sql })), atomic });
  return [
    route('gRPC Execute', 'calls', (script) =>
      each(script, (sql) => client.call(METHOD.execute, one(sql))),
    ),
    route('gRPC Batch', 'request', (script) => batch(script, false)),
    route('gRPC Batch, atomic', 'transaction', (script) => batch(script, true)),
    route('gRPC Transaction', 'transaction', async (script) => {
      const call = await dialog(client, METHOD.transaction);
      for (const sql of [...script, 'COMMIT']) await call.next(one(sql));
    }),
  ];
}

function libraryRoutes(name: string, db: Quorlite, cluster: LibraryCluster): Route[] {
  return [
    route(`${name} execute`, 'calls', (script) => each(script, (sql) => db.execute(sql))),
    route(`${name} execute, one text`, 'request', (script) =>
      db.execute(`PRAGMA foreign_keys = OFF; ${textOf(script)}`),
    ),
    route(`${name} batch`, 'transaction', (script) => db.batch(script)),
    route(`${name} transaction`, 'transaction', (script) =>
      db.transaction((tx) => each(script, (sql) => tx.execute(sql))),
    ),
    route(`${name} migrate`, 'transaction', async (script) => {
      const folder = await cluster.folder();
      await writeFile(join(folder, '1_rebuild.sql'), textOf(script));
      await db.migrate(folder);
    }),
    route(`${name} toLibsql executeMultiple`, 'request', (script) =>
      toLibsql(db).executeMultiple(textOf(script)),
    ),
    route(`${name} toLibsql migrate`, 'transaction', (script) => toLibsql(db).migrate([...script])),
  ];
}

async function inShell(
  url: string,
  script: Script,
  mode: 'script' | 'no bail' | 'prompt',
): Promise<void> {
  await using connection = new Client(portTo({ nodes: [url], discover: false }), 'main');
  const session = new Session({
    connection,
    output: new Output(() => undefined),
    level: 'weak',
    timeoutMs: 30_000,
    format: { ...PLAIN, mode: 'list' },
    stopsWrites: mode === 'prompt',
    describe: null,
    onError: () => undefined,
  });
  session.is.bail = mode === 'script';
  for (const [line, sql] of script.entries()) {
    await session.add({ sql, line });
    if (mode === 'prompt') await session.flush();
  }
  await session.finish({ isLast: true });
}
