// Tier: long

// Table rebuilds and moves through each route, beside plain SQLite.

import assert from 'node:assert/strict';
import * as original from 'node:sqlite';
import { after, test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Sfc32 } from '../../src/base/pure/prng.ts';
import Database from '../../src/sdk/better-sqlite3/index.ts';
import { DatabaseSync } from '../../src/sdk/node-sqlite/index.ts';
import {
  BEFORE_REBUILD,
  drawRebuild,
  keptBySqlite,
  keptRows,
  REBUILDS,
  withTransaction,
} from '../../src/sqlite/execute/rebuilds.suite.ts';
import { LibraryCluster } from './nodes.ts';
import { each, type Route, routesTo } from './rebuild-routes.ts';

const SEED = Number(process.env['PROPERTY_SEED'] ?? 1);

/** The routes on which an error certainly stops the rest of a rebuild. */
const REFUSING = [
  /\?transaction$|request\?queue&wait&transaction$/,
  /conditions|atomic|(?:open|connect) batch|migrate|load/,
  /one text|sequence|executeMultiple|shell script/,
];

const stack = new AsyncDisposableStack();
after(() => stack.disposeAsync());
const address = `127.0.0.1:${(await findFreePorts(1)).join()}`;
const cluster = stack.use(
  await LibraryCluster.start(1, {
    grpc: { listen: '127.0.0.1:0' },
    http: { listen: address, writeQueue: { batchSize: 1 } },
  }),
);
const db = cluster.node(0);

for (const [at, route] of (await routesTo(`http://${address}`, cluster, stack)).entries())
  test(`a rebuild keeps the rows that SQLite keeps: ${route.name}`, async ({ mock }) => {
    mock.method(process, 'emitWarning', () => undefined);
    const random = new Sfc32(SEED, at);
    for (const script of scriptsFor(route.kind, random)) {
      await run(route, script);
      assert.equal(await keptRows(column), await keptBySqlite(script), script.join(';\n'));
    }
    const usual = REBUILDS[1] as readonly string[];
    await run(route, drawRebuild(random, usual, "'user'"));
    assert.deepEqual(await column('SELECT * FROM t WHERE id = 1'), [1, 'user']);
    if (!REFUSING.some((name) => name.test(route.name))) return;
    await run(route, drawRebuild(random, usual, '"role"'));
    assert.deepEqual(await column('SELECT * FROM t'), [1, 2, 3]);
  });

test('a rebuild through a driver keeps the rows that SQLite keeps', async () => {
  for (const script of scriptsFor('request', new Sfc32(SEED, 0))) {
    const keptBy = async (driver: Driver): Promise<string> => {
      await each([...BEFORE_REBUILD, ...script], (sql) => driver.exec(sql));
      const query = (sql: string): unknown[] =>
        (driver.prepare(sql).all() as object[]).flatMap(Object.values);
      return keptRows(query).finally(() => driver.close());
    };
    const lenient = new DatabaseSync(':memory:', { enableDoubleQuotedStringLiterals: true });
    assert.equal(await keptBy(lenient), await keptBySqlite(script));
    // better-sqlite3 has no strings in double quotes, which is also the default of node:sqlite.
    assert.equal(
      await keptBy(new Database(':memory:')),
      await keptBy(new original.DatabaseSync(':memory:')),
    );
  }
});

interface Driver {
  exec(sql: string): unknown;
  prepare(sql: string): { all(): unknown[] };
  close(): unknown;
}

/** A temporary table ends with its request or transaction, so no script needs one for longer. */
function* scriptsFor(kind: Route['kind'], random: Sfc32): Generator<readonly string[]> {
  for (const form of REBUILDS) {
    const script = drawRebuild(random, form, '{"role"|"role"|"role" AS role|trim("role")}');
    const spansRequests = script.join().includes('TEMP') && (kind === 'stream' || kind === 'calls');
    if (!spansRequests) yield script;
    if (kind === 'request' || kind === 'stream')
      yield spansRequests ? withTransaction(random, script, true) : withTransaction(random, script);
  }
}

async function run(route: Route, script: readonly string[]): Promise<void> {
  await db.batch([...BEFORE_REBUILD, 'DROP TABLE IF EXISTS quorlite_migrations']);
  await Promise.allSettled([route.send(script)]);
}

async function column(sql: string): Promise<unknown[]> {
  return (await db.query(sql)).flatMap(Object.values);
}
