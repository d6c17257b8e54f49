// Tier: service

import assert from 'node:assert/strict';
import { createHash, type Hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { get, type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { setTimeout as delay } from 'node:timers/promises';

import { ROOT } from '../../../scripts/root.ts';
import type { ArchiveStatus } from '../../../src/cluster/archive/archiver.ts';
import { isVolumeMount } from '../../../src/process/mount-sources.ts';
import { readMountTable } from '../../../src/process/mount-table.ts';
import { until } from '../../cluster/nodes.ts';
import { Machines } from '../../cluster/run/machines.ts';
import { isolatedTest, run } from '../../fault/isolated.ts';
import { EMAIL, HttpApi, installed, PASSWORD } from './application.ts';
import { MEMORY_GROUP_NEEDS, MemoryGroup } from './memory-group.ts';

const MACHINE_BYTES = 512e6;
const UPLOAD_MB = Number(process.env.UPLOAD_MB ?? 1000);
const VACUUM_MB = Number(process.env.VACUUM_MB ?? 300);
const OWN_VACUUM_MB = 300;
const STEP_MS = 600_000;

const BUILT = `${ROOT}/dist/cli/main.js`;
const PROGRAM = './pocketbase --dev=false --automigrate=false --dir data';

/**
 * Starts PocketBase with the manual's limit for Go's heap. Without that limit, PocketBase keeps an
 * upload's buffers for minutes, and a fast machine adds the cache of the rows in that time.
 */
const COMMAND = `[ -e data/data.db ] || ${PROGRAM} superuser create ${EMAIL} ${PASSWORD}
  GOMEMLIMIT=32MiB exec ${PROGRAM} serve --http 127.0.0.1:$PORT`;

/** Lets the test run SQL in PocketBase's own process, and take longer than five minutes. */
const HOOKS = `$app.onServe().bindFunc((event) => {
  event.server.readTimeout = 0;
  event.server.writeTimeout = 0;
  event.next();
});
routerAdd('POST', '/sql', (event) => {
  $app.nonconcurrentDB().newQuery(event.requestInfo().body.sql).execute();
  return event.noContent(204);
});`;

const MEGABYTE_OF_ROWS = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 1000)
  INSERT INTO filler SELECT randomblob(950) FROM n`;

/**
 * The statements that the manual gives for a small machine. With PocketBase's own settings, its
 * SQLite takes more than the third of the machine that the node leaves to an application.
 */
const LEAN_VACUUM = 'PRAGMA temp_store = FILE; PRAGMA cache_size = -2000; VACUUM';

const api = new HttpApi();

assert.ok(fs.existsSync(BUILT), 'This test needs the built package: npm run build');
assert.ok(
  fs.existsSync(installed('pocketbase', 'installed')),
  'This test needs pocketbase: test/services/volumes/install pocketbase',
);

const ISOLATION = {
  file: import.meta.filename,
  own: 'processes',
  needs: `test -w /dev/fuse; sqlite3 -version; ${MEMORY_GROUP_NEEDS}`,
} as const;

isolatedTest({
  ...ISOLATION,
  name: 'PocketBase takes a large upload, a VACUUM and a failover on machines with 512 MB',
  scenario: async () => {
    await using stack = new AsyncDisposableStack();
    const { groups, machines, logs } = await startMachines(stack);
    const peaksMb: Record<string, number> = {};
    stack.defer(() => {
      fs.writeFileSync(installed('pocketbase', 'small-machine.log'), logs());
      fs.writeFileSync(installed('pocketbase', 'small-machine.json'), JSON.stringify(peaksMb));
    });
    await runSteps(machines, async (name, work) => {
      using _sampling = setInterval(() => {
        const megabytes = groups.map((group) => Math.round(group.anonymousBytes / 1e6));
        peaksMb[name] = Math.max(peaksMb[name] ?? 0, ...megabytes);
      }, 100);
      return await withoutKill(groups, name, work());
    });
    assert.equal(logs().match(/Started the application/g)?.length, 2);
    assert.doesNotMatch(logs(), /"level":"error"/);
  },
});

// "Small machines" in docs/reference/sizing.md states this limit.
isolatedTest({
  ...ISOLATION,
  name: "expected failure: a VACUUM with PocketBase's own settings needs more than 512 MB",
  scenario: async () => {
    await using stack = new AsyncDisposableStack();
    const { groups, machines } = await startMachines(stack);
    const { at, url } = await serving(machines);
    await addRows(url, OWN_VACUUM_MB);
    // At its limit, the machine would only reread its programs, for an unpredictable time.
    groups[at].setLimit(4 * MACHINE_BYTES);
    let peakBytes = 0;
    using _sampling = setInterval(() => {
      peakBytes = Math.max(peakBytes, groups[at].anonymousBytes);
    }, 100);
    await runSql(url, 'VACUUM');
    assertRows(machines, at, OWN_VACUUM_MB);
    assert.ok(peakBytes > MACHINE_BYTES, `The limit is gone: the peak was ${peakBytes} bytes`);
  },
});

/** Waits for a step's work. Fails at the first kill for memory, and if the work takes too long. */
async function withoutKill<T>(groups: MemoryGroup[], step: string, work: Promise<T>): Promise<T> {
  const ended = Promise.allSettled([work]).then(() => true);
  const deadlineMs = performance.now() + STEP_MS;
  for (;;) {
    const hasEnded = await Promise.race([ended, delay(500, false)]);
    const kills = groups.map((group) => group.kills);
    assert.deepEqual({ step, kills }, { step, kills: [0, 0, 0] });
    if (hasEnded) return work;
    assert.ok(performance.now() < deadlineMs, `The step "${step}" does not end`);
  }
}

/**
 * Aborts the connections of the machines' mounts. At its limit, a cgroup of version 1 can deadlock
 * on the pages of a mount, and no signal ends its processes before that abort.
 */
function abortMounts({ root }: Machines): void {
  const mounts = readMountTable('self').filter(isVolumeMount);
  for (const { point } of mounts.filter((mount) => mount.point.startsWith(`${root}/`)))
    run('umount', '--force', '--lazy', '--no-canonicalize', point);
}

/** Starts PocketBase on three small machines, which end with `stack`. */
async function startMachines(stack: AsyncDisposableStack) {
  run('ip', 'link', 'set', 'lo', 'up');
  const groups = [0, 1, 2].map(() => stack.use(new MemoryGroup(MACHINE_BYTES)));
  const machines = stack.use(await Machines.make(groups.length));
  stack.defer(() => abortMounts(machines));
  fs.mkdirSync(`${machines.root}/archive`);
  const flags = ['--volume=data', `--archive=file://${machines.root}/archive`];
  const nodes = groups.map((group, at) => {
    prepare(machines, at, group);
    return machines.start(at, [...flags, '--election-timeout=5s'], ['sh', '-ec', COMMAND]);
  });
  const logs = (): string => nodes.map(({ stderr }) => stderr).join('\n');
  return { groups, machines, logs };
}

async function addRows(url: string, megabytes: number): Promise<void> {
  await runSql(url, 'CREATE TABLE filler (v)');
  for (let left = megabytes; left > 0; left--) await runSql(url, MEGABYTE_OF_ROWS);
}

function assertRows(machines: Machines, at: number, megabytes: number): void {
  const check = ['.timeout 60000', 'PRAGMA quick_check; SELECT count(*) FROM filler'];
  const found = run('sqlite3', machines.path(at, 'data/data.db'), ...check);
  assert.equal(found, `ok\n${megabytes * 1000}\n`);
}

async function runSteps(
  machines: Machines,
  step: <T>(name: string, work: () => Promise<T>) => Promise<T>,
): Promise<void> {
  const first = await step('start', () => serving(machines));
  const sent = createHash('sha1');
  const path = await step('upload', () => upload(first.url, sent));
  await step('rows', () => addRows(first.url, VACUUM_MB));
  await step('VACUUM', () => runSql(first.url, LEAN_VACUUM));
  await machines.kill(first.at);
  const { at, url } = await step('failover', () => serving(machines));
  await step('download', async () => {
    const [response] = (await once(get(url + path), 'response')) as [IncomingMessage];
    const received = createHash('sha1');
    for await (const chunk of response) received.update(chunk as Buffer);
    assert.equal(received.digest('hex'), sent.digest('hex'));
  });
  await step('archive', async () => {
    assertRows(machines, at, VACUUM_MB);
    await findMachine(machines, 'a healthy archive', async (one) => {
      const status = await api.json<ArchiveStatus>(
        'GET',
        `${machines.url(one)}/status?key=archive`,
      );
      return status.isHealthy;
    });
  });
}

/** Each machine copies Node and PocketBase inside its group, so that their pages count there. */
function prepare(machines: Machines, at: number, { entrance }: MemoryGroup): void {
  const enter = `echo 0 > "$0"; cp "$1" node; cp "$2" .; shift 2; exec ./node "$@"`;
  const programs = [process.execPath, installed('pocketbase', 'pocketbase'), BUILT];
  const words = JSON.stringify(['sh', '-ec', enter, entrance, ...programs]);
  const script = machines.path(at, 'enter.cjs');
  fs.writeFileSync(script, `process.execve('/bin/sh', ${words}.concat(process.argv.slice(2)))`);
  machines.scripts[at] = script;
  fs.mkdirSync(machines.path(at, 'pb_hooks'));
  fs.writeFileSync(machines.path(at, 'pb_hooks/main.pb.js'), HOOKS);
}

async function serving(machines: Machines): Promise<{ at: number; url: string }> {
  const urlOf = (one: number): string => `http://127.0.0.1:${machines.applicationPort(one)}`;
  const at = await findMachine(machines, 'PocketBase', (one) =>
    api.send('GET', `${urlOf(one)}/api/health`).then(Boolean, () => false),
  );
  return { at, url: urlOf(at) };
}

function findMachine(
  { programs }: Machines,
  what: string,
  has: (at: number) => Promise<boolean>,
): Promise<number> {
  const look = async (): Promise<number | null> => {
    await delay(500);
    for (const [at, program] of programs.entries()) if (program && (await has(at))) return at;
    return null;
  };
  return until(what, look, STEP_MS);
}

async function runSql(url: string, sql: string): Promise<void> {
  const options = { method: 'POST', headers: { 'content-type': 'application/json' } };
  const sending = request(`${url}/sql`, options).end(JSON.stringify({ sql }));
  const [response] = (await once(sending, 'response')) as [IncomingMessage];
  assert.equal(response.resume().statusCode, 204);
}

/** Streams one file into a new collection, and returns the path at which it is served. */
async function upload(url: string, hash: Hash): Promise<string> {
  const login = `${url}/api/collections/_superusers/auth-with-password`;
  const { token } = await api.json('POST', login, { identity: EMAIL, password: PASSWORD });
  api.headers.authorization = token;
  const fields = [{ name: 'file', type: 'file', maxSize: UPLOAD_MB * 1e6 }];
  await api.send('POST', `${url}/api/collections`, { name: 'notes', fields });
  const boundary = crypto.randomUUID();
  const headers = { ...api.headers, 'content-type': `multipart/form-data; boundary=${boundary}` };
  const sending = request(`${url}/api/collections/notes/records`, { method: 'POST', headers });
  const form = function* (): Generator<string | Buffer> {
    yield `--${boundary}\r\n`;
    yield 'Content-Disposition: form-data; name="file"; filename="large.bin"\r\n\r\n';
    for (let left = UPLOAD_MB; left > 0; left--) {
      const piece = randomBytes(1e6);
      hash.update(piece);
      yield piece;
    }
    yield `\r\n--${boundary}--\r\n`;
  };
  const [[response]] = await Promise.all([once(sending, 'response'), pipeline(form, sending)]);
  const record = (await json(response as IncomingMessage)) as Record<string, string>;
  assert.ok('file' in record, JSON.stringify(record));
  return `/api/files/notes/${record.id}/${record.file}`;
}
