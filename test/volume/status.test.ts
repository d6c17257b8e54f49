// Tier: long

import assert from 'node:assert/strict';
import fs from 'node:fs';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import type { VolumesStatus } from '../../src/volume/service/reports.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { IDLE, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; tar --version');

const ODD_NAME = 'größe\n\u001B[2J';

/** Writes an access log without a sync. */
const SERVER = `
const log = fs.openSync('data/access.log', 'a');
http.createServer((_, response) => response.end(String(fs.writeSync(log, 'GET'))))
  .listen(process.env.PORT, '127.0.0.1', () => console.log('started'));`;

async function get(url: string): Promise<string> {
  return await (await fetch(url)).text();
}

/** Returns the status of the volume, once that counts so many files. */
function statusWith(url: string, inodes: number) {
  return until(`${inodes} files`, async () => {
    const { volumes } = JSON.parse(await get(`${url}/volumes`)) as VolumesStatus;
    return volumes.find(({ usage }) => usage?.inodes === inodes) ?? null;
  });
}

test('any node reports the use of a volume, and where its calls have waited', async () => {
  await using machines = await Machines.make(3);
  for (const at of [0, 1, 2]) machines.start(at, [...VOLUME, '--log-file-calls'], IDLE);
  const active = await nextStart(machines);
  const url = machines.url((active + 1) % 3);
  const folder = machines.path(active, 'data');
  const status = (...flags: string[]) => runProgram(['volume', 'status', '--url', url, ...flags]);
  const begun = new Date().toISOString();
  await sh(
    machines.root,
    `mkdir cache '${folder}/cache'; for n in $(seq 20); do echo > cache/$n; done
    tar c cache/* | tar x -C '${folder}'`,
  );
  const { mount, usage } = await statusWith(url, 22);
  assert.deepEqual(
    [mount?.node, usage?.bytes, mount?.paths?.[0]?.path],
    [`m${active}`, 20, 'cache/'],
  );
  assert.equal(mount?.paths?.[0]?.waits, 20, 'tar waits once for each file');

  await sh(folder, `sqlite3 app.db 'CREATE TABLE t (a); INSERT INTO t VALUES (1)'; ! rmdir cache`);
  for (let count = 0; count < 30; count++) fs.writeFileSync(`${folder}/${ODD_NAME}`, 'x');
  assert.ok(String((await statusWith(url, 24)).historyFrom) < begun);
  const { stdout } = await status();
  assert.match(stdout, /^Files: +24 of 1,000,000 \(0 %\)\nDatabases: +1 of/m);
  assert.match(stdout, /^commit +1 +1 /m);
  assert.match(stdout, /größe.+\[2J$/m);
  assert.doesNotMatch(stdout + machines.programs[active]?.stderr, /\p{Cc}\[2J/u);
  await logs(machines.programs[active], /"call":"close.*cache\/20.*waited/);
  await logs(machines.programs[active], /"call":"remove.*cache.*ENOTEMPTY/);
  const metrics = await get(`${machines.url(active)}/metrics`);
  assert.match(metrics, /^quorlite_volume_used{volume="data",resource="files"} 24$/m);
  assert.doesNotMatch(metrics, /größe/);
  assert.match((await status('--volume', 'other')).stderr, /no volume "other"/);

  assert.equal((await fetch(`${url}/application/stop`, { method: 'POST' })).status, 200);
  await machines.kill(active);
  // The next active node mounts the volume, although the application is stopped.
  const next = await until('the next mount', async () => (await statusWith(url, 24)).mount);
  assert.notEqual(next.node, `m${active}`);
  assert.deepEqual((JSON.parse((await status('--json')).stdout) as VolumesStatus).unanswered, [
    `m${active}`,
  ]);
});

test('an answer that the proxy holds counts for the file that was written last', async () => {
  await using machines = await Machines.make(1);
  const [port] = await findFreePorts(1);
  const proxy = `--proxy=127.0.0.1:${port}=127.0.0.1:${machines.applicationPort(0)}`;
  machines.start(0, [...VOLUME, proxy], [process.execPath, '-e', SERVER]);
  await nextStart(machines);
  for (let count = 0; count < 20; count++) await get(`http://127.0.0.1:${port}`);
  const { mount } = await statusWith(machines.url(0), 2);
  assert.ok(Number(mount?.waiting.answer?.waits) > 10);
  assert.deepEqual(
    mount?.paths?.filter(({ waits }) => waits > 10).map(({ path }) => path),
    ['access.log'],
  );
});

test('the kernel caches a listing, and readers that change it miss nothing', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, VOLUME, IDLE);
  const folder = machines.path(await nextStart(machines), 'data');
  for (let at = 0; at < 400; at++) fs.mkdirSync(`${folder}/${String(at).padStart(200, '0')}`);
  for (let count = 0; count < 100; count++) assert.equal(fs.readdirSync(folder).length, 400);
  fs.mkdirSync(`${folder}/last`);
  assert.ok(Number((await statusWith(machines.url(0), 402)).mount?.calls.list) < 100);
  for (const change of [(path: string) => fs.renameSync(path, `${path}x`), fs.rmdirSync]) {
    let seen = 0;
    assert.equal(fs.readdirSync(folder).length, 401);
    for await (const { name } of fs.opendirSync(folder)) {
      change(`${folder}/${name}`);
      if (++seen % 100 === 0) fs.readdirSync(folder);
    }
    assert.equal(seen, 401);
  }
  assert.deepEqual(fs.readdirSync(folder), []);
});
