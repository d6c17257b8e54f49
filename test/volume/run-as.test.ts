// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { addUser, AS_APP, MACHINE_VIEW, QUORLITE, SCRIPT, SET_GROUP_PROGRAM } from './own-users.ts';
import { logs, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; setpriv --reuid 4321 true');

const WHO = 'echo "$(id -u) $(id -G) $HOME $KEY ${QUORLITE_CLUSTER_SECRET-hidden}"';

test('the application and its jobs have their own user and variables', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  const on = (script: string) => sh(machines.path(0), script);
  const app = (order: string) => on(`${QUORLITE} app ${order} --url ${machines.url(0)}`);
  await on(`${SET_GROUP_PROGRAM}; mkdir -m 777 loaded later`);
  // The loader of each program that sees these variables writes a file.
  const traced = `LD_DEBUG=files\nLD_DEBUG_OUTPUT=${machines.path(0, 'loaded/by')}`;
  writeFileSync(machines.path(0, 'env'), `KEY=first\n${traced}`, { mode: 0o600 });
  machines.environments[0] = { QUORLITE_CLUSTER_SECRET: '0123456789abcdef' };
  const flags = [...VOLUME, '--exclude=data/a/cache', '--run-as=app', '--app-env=env'];
  const script = `mkdir -p data/a/cache; echo x >> data/a/cache/f; echo x >> data/f
    sqlite3 data/db 'PRAGMA journal_mode = WAL' > /dev/null; ${WHO}; exec sleep 600`;
  const node = machines.start(0, flags, ['sh', '-ec', script]);
  await node.prints(/^4321 4321 4400 \/home\/app first hidden$/m);
  await on('mount -t tmpfs none later; touch later/drive');
  for (const caller of ['QUORLITE_CLUSTER_SECRET=x', AS_APP]) {
    const job = `${WHO}; ${MACHINE_VIEW}; ls later; echo x >> data/f`;
    assert.equal(
      await on(`${caller} ${QUORLITE} exec --if-running -- sh -ec '${job}'`),
      '4321 4321 4400 /home/app first hidden\n0 4400 4500\ndrive',
    );
  }
  assert.equal(await on('stat -c %u loaded/* | sort -u'), '4321');
  await assert.rejects(on(`setpriv --reuid 7 ${QUORLITE} exec -- true`), /only root and/);

  node.signal('SIGHUP');
  await on('echo KEY > env');
  await logs(node, /line 1 is not NAME=value/);
  await assert.rejects(app('restart'), /line 1 is not/);
  writeFileSync(machines.path(0, 'env'), '\uFEFFKEY="second"\r\n', 'utf16le');
  await app('stop');
  assert.equal(await on(`${QUORLITE} exec --if-running -- echo ran`), '');
  assert.equal(await on(`${QUORLITE} exec --if-active -- printenv KEY`), 'second');
  await app('start');
  await node.prints(/second hidden/);
  assert.equal(await on('stat -c %u:%s data/f data/a/cache/f'), '4321:8\n4321:4');
  assert.doesNotMatch(node.stderr, /crashed|cannot write/);
});

test("an unknown user is refused, and root's files are not given away", async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  const run = (user: string) =>
    machines
      .start(0, [...VOLUME, '--run-as', user], ['sh', '-c', 'id -G; stat -c %u data'])
      .ended();
  assert.match((await run('ap')).stderr, /no such user/);
  await sh(machines.path(0), 'mkdir data; touch data/old');
  const { stdout, stderr } = await run('777:media');
  assert.equal(stdout, '4400\n0\n');
  assert.match(stderr, /cannot write .*chown -R 777:4400/);
});

test('under the drivers, the user reaches its own databases and no others', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  const on = (script: string) => sh(machines.path(0), script);
  await on(`chown app .; sqlite3 root.db 'CREATE TABLE t AS SELECT 1 AS n'; chmod 600 root.db
    install -o app -m 600 root.db app.db`);
  machines.scripts[0] = machines.path(0, SCRIPT);
  machines.start(0, ['--run-as', 'app'], ['sleep', '600']);
  await logs(machines.programs[0], /Started the application/);
  await logs(machines.programs[0], /can change .* in the path of --data/);
  const query = (caller: string, file: string, sql: string) =>
    on(`${caller} ${QUORLITE} exec -- ../node -p \
      "new (require('better-sqlite3'))('${file}').prepare('${sql}').pluck().get()"`);
  assert.equal(await query('', 'app.db', 'UPDATE t SET n = 2 RETURNING n'), '2');
  assert.equal(await query(AS_APP, 'app.db', 'SELECT n FROM t'), '2');
  assert.equal(await query('', 'new.db', 'SELECT 3'), '3');
  assert.equal(await on('stat -c %U app.db new.db'), 'app\napp');
  for (const file of ['root.db', '../other.db'])
    await assert.rejects(query('', file, 'SELECT 1'), /the user 4321 cannot/);
});

test('the proxy and the health check reach a Unix socket, but only one of that user', async () => {
  await using machines = await Machines.make(1);
  await addUser(machines);
  const on = (script: string) => sh(machines.path(0), script);
  await on('install -d -o app /run/app');
  const socket = '/run/app/http.sock';
  const [port] = await findFreePorts(1);
  const get = () => on(`curl -sS 127.0.0.1:${port}`);
  const flags = [...VOLUME, '--run-as=app', `--proxy=${port}=unix:${socket}`];
  flags.push(`--health=unix:${socket}:/up?deep`);
  const server = `http.createServer(({ url }, response) => {
    console.log(url);
    response.end(String(process.pid));
  }).listen('${socket}')`;
  const node = machines.start(0, flags, ['../node', '-e', server]);
  await node.prints(/^\/up\?deep$/m);
  const first = await get();
  const client = connect(Number(port), '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  await once(client, 'data');
  client.resetAndDestroy();
  assert.equal(await get(), first);
  // The killed instance leaves its socket behind.
  process.kill(Number(first), 'SIGKILL');
  await logs(node, /crashed/);
  assert.notEqual(await get(), first);
  assert.doesNotMatch(node.stderr, /listens on the application/);

  await on(`rm ${socket}`);
  let reached = 0;
  await using _stranger = createServer((one) => one.end(`${++reached}`)).listen(socket);
  await logs(node, /Process \d+ .* listens on the application's socket \/run/);
  await poll('a failed check', async () =>
    /does not belong/.exec(await (await fetch(`${machines.url(0)}/application`)).text()),
  );
  assert.equal(reached, 0);

  const doctor = (rest: string) =>
    on(`${QUORLITE} doctor node --http 127.0.0.1:0 --peer 127.0.0.1:0 ${rest} || true`);
  await on('install -m 700 /bin/true private');
  const findings = await doctor(`${flags.join(' ')} -- ./private`);
  assert.match(findings, new RegExp(`:${port}: another process`));
  assert.match(findings, /Cannot start .\/private as the user 4321/);
  await assert.rejects(
    on(`${QUORLITE} run --volume v --health unix:$PWD/v/s -- true`),
    /contains the socket/,
  );
});
