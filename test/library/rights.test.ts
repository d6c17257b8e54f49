// Tier: long

/** Walks every declared route with the least-privileged users, and without a login. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { Agent, type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';

import { WebSocket } from 'ws';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { instanceProblemsOf } from '../../src/base/pure/application-problems.ts';
import { WatchedProblems } from '../../src/base/pure/problems/list.suite.ts';
import { problemsOf } from '../../src/base/pure/problems/list.ts';
import { unprotectedProblem } from '../../src/base/pure/problems/views.ts';
import { PERMISSIONS } from '../../src/cluster/users/permission.ts';
import { Issuer } from '../../src/cluster/users/signed-tokens.suite.ts';
import { open } from '../../src/index.ts';
import { GRPC_METHODS, HTTP_ROUTES, type Rights } from '../../src/server/common/declarations.ts';
import { reportsOfBypasses } from '../../src/volume/mount/local/bypass-reports.ts';
import { reportNotice } from '../../src/volume/mount/report-notice.ts';
import { ReflectionClient } from '../grpc/reflection-client.ts';
import { runHere } from '../volume/commands.ts';

/** It is in the name of each file of the volume. */
const MARK = 'marked';

/** The database that has the names of the volume's files. */
const METADATA = 'quorlite-volume-files';

interface Client {
  readonly name: string;
  readonly token: string | null;
  /** Its permissions on the cluster, on the whole of `shop`, and on a table of `shop`. */
  readonly cluster: readonly string[];
  readonly shop: readonly string[];
  readonly table: readonly string[];
}

interface Asking {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

const folder = fs.mkdtempSync(join(tmpdir(), 'quorlite-rights-'));
const [http = '', rpc = ''] = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
const { logger, clock } = new WatchedProblems();
const db = await open({
  directory: join(folder, 'data'),
  id: 'n1',
  logger,
  jwtKey: new Issuer().save(join(folder, 'jwt.pem')),
  http: { listen: http },
  grpc: { listen: rpc },
});
const agent = new Agent({ keepAlive: true });
const grpc = new ReflectionClient(rpc);
after(async () => {
  agent.destroy();
  grpc[Symbol.dispose]();
  await db.close();
  fs.rmSync(folder, { recursive: true });
});

const NOBODY: Client = { name: 'nobody', token: null, cluster: [], shop: [], table: [] };
const root = await addUser(
  'root',
  { password: 'a-long-one', perms: ['all'] },
  { cluster: PERMISSIONS },
);
await db.databases.create('shop');
await db.database('shop').execute('CREATE TABLE t (id INTEGER PRIMARY KEY)');
await addVolume();
await db.databases.fork(METADATA, 'copy');
raiseProblems();

const OWNER = ['query', 'execute', 'backup', 'load'];
const owner = await addUser('owner', { databases: { shop: ['all'] } }, { shop: OWNER });
const manager = await withPermission('databases');
const monitor = await withPermission('status');
const CLIENTS: readonly Client[] = [
  NOBODY,
  owner,
  manager,
  monitor,
  await withPermission('ready'),
  await withPermission('query'),
  await addUser('claimant', { databases: { [METADATA]: ['all'], copy: ['all'] } }, {}),
  await addUser(
    'clerk',
    { databases: { shop: { tables: { t: ['query'] } } } },
    { table: ['query'] },
  ),
  {
    ...NOBODY,
    name: 'tenant',
    token: await db.databases.token('shop'),
    shop: ['query', 'execute', 'backup'],
  },
];

/** Each way of naming a database. */
const NAMINGS: readonly ((path: string, name: string) => Omit<Asking, 'method'>)[] = [
  (path, name) => ({ path: `${path}${path.includes('?') ? '&' : '?'}db=${name}` }),
  (path, name) => ({ path: `/dev/${name}${path}` }),
  (path, name) => ({ path, headers: { 'x-namespace': name } }),
];

/** The requests that stand for a route, where its path is not enough. */
const EXAMPLES: Readonly<Record<string, readonly string[]>> = {
  '/status*': ['/status', '/status?node=n1'],
  '/metrics': ['/metrics', '/metrics?node=n1'],
  '/db/query*': ['/db/query?q=SELECT+CAST(name+AS+TEXT)+FROM+entry'],
  '/db/changes*': ['/db/changes?format=records&timeout=1ms'],
  '/debug/pprof/profile': ['/debug/pprof/profile?seconds=0'],
  '/databases/*': ['/databases/missing/history'],
  '/volumes/*': ['/volumes/files/files', '/volumes/drop'],
};

test('each route of HTTP admits only those whom it declares, and names no file', async () => {
  for (const [route, rights] of Object.entries(HTTP_ROUTES)) {
    const paths = EXAMPLES[route] ?? [route.replace('*', '')];
    const requests = rights.methods.flatMap((method) => paths.map((path) => ({ method, path })));
    for (const { method, path } of requests)
      for (const client of CLIENTS) {
        await expectAnswer(client, { method, path }, isAllowed(client, rights, 'main'));
        for (const name of ['shop', METADATA])
          for (const naming of NAMINGS) {
            const asking = { method, ...naming(path, name) };
            await expectAnswer(client, asking, isAllowed(client, rights, name));
          }
      }
  }
});

test('each method of gRPC admits only those whom it declares', async () => {
  const sql = 'SELECT CAST(name AS TEXT) FROM entry';
  const statement = { sql };
  const message = { statement, statements: [statement], query: sql, since: 'malformed' };
  for (const [service, methods] of Object.entries(GRPC_METHODS))
    for (const [method, rights] of Object.entries<Rights>(methods)) {
      // It never ends, and shares its declaration with `Check`.
      if (method === 'Watch') continue;
      for (const client of CLIENTS)
        for (const name of ['main', 'shop', METADATA, 'copy']) {
          const fields = { ...loginOf(client), 'quorlite-database': name };
          const answer = await grpc
            .call(`${service}/${method}`, message, fields)
            .then(JSON.stringify, String);
          const what = `${client.name} ${method} ${name}: ${answer}`;
          assert.equal(!/needs? the/.test(answer), isAllowed(client, rights, name), what);
          assert.ok(!answer.includes(MARK), what);
        }
    }
  for (const client of CLIENTS) {
    const named = { dbName: METADATA, query: sql };
    const fields = { ...loginOf(client), 'quorlite-database': 'shop' };
    const call = grpc.call('proto_resqlite.ReSqlite/SendSqlCommand', named, fields);
    await assert.rejects(call, /needs the all permission/);
  }
});

test("no WebSocket reads a volume's names without the permission all", async () => {
  for (const client of [root, ...CLIENTS])
    for (const naming of NAMINGS) {
      const hrana = await overSocket(client, naming('/', METADATA));
      assert.match(hrana, client === root ? /marked/ : /needs the all permission/);
      if (client === root) continue;
      assert.match(await overSocket(client, naming('/db/changes', METADATA)), /401/);
    }
});

test('only the permission all shows the names, but status shows each problem', async () => {
  for (const path of ['/status', '/status?node=n1', '/problems', '/volumes/files/files'])
    assert.match((await ask(root, { method: 'GET', path })).text, /marked/, path);
  const statusOf = async (client: Client) =>
    JSON.parse((await ask(client, { method: 'GET', path: '/status' })).text) as {
      readonly problems: readonly { readonly kind: string }[];
      readonly unprotected_files: readonly { readonly path: string }[];
    };
  const whole = await statusOf(root);
  const shown = await statusOf(monitor);
  assert.deepEqual(
    shown.problems.map(({ kind }) => kind),
    whole.problems.map(({ kind }) => kind),
  );
  assert.equal(shown.unprotected_files.length, whole.unprotected_files.length);
  assert.ok(shown.unprotected_files.some(({ path }) => path === '/srv/outside.db'));
});

test('a heap snapshot needs the permission that the page on diagnostics names', async () => {
  const page = fs.readFileSync(new URL('../../docs/reference/diagnostics.md', import.meta.url));
  const [, named] = /^A heap snapshot .* needs the permission `(\w+)`/m.exec(String(page)) ?? [];
  const refusal = await ask(monitor, { method: 'GET', path: '/debug/pprof/heap' });
  assert.equal(/needs the (\w+) permission/.exec(refusal.text)?.[1], named ?? 'a permission');
});

test("the permission databases gives no database the name of a volume's", async () => {
  await db.databases.create('own');
  for (const action of ['fork', 'rename']) {
    const path = `/databases/own/${action}?to=quorlite-volume-next`;
    await expectAnswer(manager, { method: 'POST', path }, false);
  }
  for (const name of [METADATA, 'copy', '%63opy'])
    await expectAnswer(manager, { method: 'POST', path: `/databases/${name}/fork?to=a` }, false);
  for (const path of ['/databases/own/fork?to=second', '/databases/own/rename?to=third'])
    assert.equal((await ask(manager, { method: 'POST', path })).status, 200);
});

test("the permission databases manages no dropped fork of a volume's files", async () => {
  const statusOf = async (client: Client, method: string, rest: string): Promise<unknown> =>
    (await ask(client, { method, path: `/databases/gone${rest}` })).status;
  await db.databases.fork(METADATA, 'gone');
  const at = new Date().toISOString();
  assert.equal(await statusOf(manager, 'DELETE', ''), 401);
  assert.equal(await statusOf(manager, 'POST', '/rename?to=other'), 401);
  await db.databases.drop('gone');
  const statuses = [await statusOf(manager, 'GET', '/history')];
  for (const rest of [`/fork?to=again&at=${at}`, '/erase', '/restore'])
    statuses.push(await statusOf(manager, 'POST', rest));
  assert.deepEqual(statuses, [401, 401, 401, 401]);

  // The name is free, but an erasure takes all dropped databases that have had it.
  assert.equal(await statusOf(manager, 'PUT', ''), 200);
  assert.equal(await statusOf(manager, 'GET', '/history'), 200);
  assert.equal(await statusOf(manager, 'DELETE', ''), 200);
  assert.equal(await statusOf(manager, 'POST', '/erase'), 401);
  assert.equal(await statusOf(manager, 'POST', '/restore'), 200);
  assert.equal(await statusOf(root, 'POST', '/erase'), 200);
  assert.equal(await statusOf(manager, 'DELETE', ''), 200);
  assert.equal(await statusOf(manager, 'POST', '/erase'), 200);
});

test('a load brings back no database that is dropped meanwhile, and lists no other', async () => {
  const headers = { ...loginOf(owner), expect: '100-continue' };
  const backup = await send(root, { method: 'GET', path: '/db/backup?db=shop' });
  const bytes = Buffer.concat(await backup.toArray());
  for (const path of ['/db/load', '/boot']) {
    const loading = request(`http://${http}${path}?db=shop`, { method: 'POST', headers });
    await once(loading, 'continue');
    await db.databases.drop('shop');
    const [response] = (await once(loading.end(bytes), 'response')) as [IncomingMessage];
    assert.equal(await text(response), 'there is no database "shop"\n');
    await db.databases.create('shop');
  }
});

/** The rules of the manual, stated apart from the code that checks them. */
function isAllowed({ cluster, shop, table }: Client, rights: Rights, database: string): boolean {
  if (rights.on === 'nothing') return true;
  if (rights.on === 'volume') return false;
  if (rights.on === 'managed database') return cluster.includes('databases');
  if (rights.on === 'cluster') return rights.needs.every((one) => cluster.includes(one));
  if (database === METADATA || database === 'copy') return false;
  const onShop = rights.on === 'database' ? [...shop, ...table] : shop;
  const has = (one: string): boolean =>
    cluster.includes(one) || (database === 'shop' && onShop.includes(one));
  return 'needs' in rights ? rights.needs.every(has) : rights.needsAny.some(has);
}

async function expectAnswer(client: Client, asking: Asking, isAdmitted: boolean): Promise<void> {
  const answer = await ask(client, asking);
  const what = `${client.name} ${JSON.stringify(asking)}: ${answer.status}`;
  assert.equal(answer.status !== 401, isAdmitted, `${what} ${answer.text}`);
  assert.ok(!answer.text.includes(MARK), `${what} names a file`);
}

async function ask(client: Client, asking: Asking): Promise<{ status: number; text: string }> {
  const response = await send(client, asking);
  return { status: Number(response.statusCode), text: await text(response) };
}

async function send(client: Client, { method, path, headers }: Asking): Promise<IncomingMessage> {
  const options = { method, agent, headers: { ...headers, ...loginOf(client) } };
  const asked = request(`http://${http}${path}`, options);
  // No route can use this body, so an admitted request changes nothing.
  const [response] = await once(asked.end(method === 'POST' ? '!' : ''), 'response');
  return response as IncomingMessage;
}

/** Returns the answer to a query of Hrana, or the refusal of the connection. */
function overSocket(client: Client, { path, headers }: Omit<Asking, 'method'>): Promise<string> {
  const options = { headers: { ...headers, ...loginOf(client) } };
  const socket = new WebSocket(`ws://${http}${path}`, 'hrana3', options);
  const stmt = { sql: 'SELECT CAST(name AS TEXT) FROM entry' };
  const messages = [
    { type: 'hello', jwt: null },
    { type: 'request', request_id: 1, request: { type: 'open_stream', stream_id: 1 } },
    { type: 'request', request_id: 2, request: { type: 'execute', stream_id: 1, stmt } },
  ];
  const { promise, resolve } = Promise.withResolvers<string>();
  socket.on('open', () => {
    for (const message of messages) socket.send(JSON.stringify(message));
  });
  socket.on('message', (data: Buffer) => {
    if (/error|"request_id":2/.test(data.toString())) resolve(data.toString());
  });
  socket.on('error', (error) => resolve(error.message));
  return promise.finally(() => socket.terminate());
}

function loginOf({ token }: Client): Record<string, string> {
  return token === null ? {} : { authorization: `Bearer ${token}` };
}

async function addUser(
  name: string,
  grants: Parameters<typeof db.users.add>[1],
  expected: Partial<Client>,
): Promise<Client> {
  await db.users.add(name, grants);
  return { ...NOBODY, name, token: await db.users.addToken(name, 'a'), ...expected };
}

function withPermission(permission: (typeof PERMISSIONS)[number]): Promise<Client> {
  return addUser(permission, { perms: [permission] }, { cluster: [permission] });
}

async function addVolume(): Promise<void> {
  const from = join(folder, 'from');
  fs.mkdirSync(join(from, `${MARK}-folder`), { recursive: true });
  fs.writeFileSync(join(from, `${MARK}.txt`), 'content');
  const login = ['--url', `http://${http}`, '--token', String(root.token)];
  const { code, stderr } = await runHere(['volume', 'create', 'files', '--from', from, ...login]);
  assert.equal(code, 0, stderr);
}

/** Raises the problems that a mount and an application would, with the code that words them. */
function raiseProblems(): void {
  const problems = problemsOf(logger);
  const store = { name: 'files', waits: { rule: 'strict' } } as const;
  for (const subject of ['damaged', 'repaired'] as const)
    reportNotice({ subject, path: `${MARK}.txt` }, { store, folder: '/srv/files', logger });
  const hidden = `${MARK}-folder`;
  const bypass = { volume: 'files', path: `/srv/files/${hidden}`, hidden, what: 'a', where: 'b' };
  const declared = new Map([['files', { excluded: [], accepted: [] }]]);
  const outside = { path: '/srv/outside.db', reason: 'it is in no volume', remedy: 'Add one' };
  const files = [...reportsOfBypasses([bypass], declared).values()].flat();
  for (const file of [...files, outside]) problems.raise(unprotectedProblem(file));
  const cause = `Cannot read ${MARK}.txt`;
  const blocked = { path: '/srv/files', reason: 'it cannot move in', remedy: cause };
  problems.raise(unprotectedProblem({ ...blocked, mayNameFiles: 'remedy' }));
  const instance = {
    state: 'failed',
    version: null,
    revision: 0,
    obstacle: { kind: 'machine', message: cause, mayNameFiles: true },
    failures: 1,
    failure: { reason: `could not start: ${cause}`, revision: 0, mayNameFiles: true },
    failing: true,
    health: null,
    everywhere: false,
    excluded: [],
    sidecar: null,
    warnings: [`/srv/${MARK}@a has the host name, which a failover changes. Use --hostname`],
  } as const;
  for (const report of instanceProblemsOf(instance)) problems.raise(report);
  // Some kinds wait before they show.
  clock.advance(600_000);
}
