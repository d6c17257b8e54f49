// Tier: long

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { until } from '../cluster/nodes.ts';
import { type Program, runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
import { logs, processTests } from './volume-test.ts';

const test = processTests(import.meta.filename);

/** Answers with its machine and its notes, which it never syncs or closes. */
const SERVER = `
const fs = require('node:fs');
const notes = fs.openSync('files/notes', 'a');
let isHung = false;
require('node:http').createServer(({ url }, response) => {
  if (isHung) return;
  if (url === '/up') return response.end();
  if (url.startsWith('/note/')) {
    fs.writeSync(notes, url.slice(6));
    return response.end('noted', () => console.log('noted', url.slice(6)));
  }
  isHung = url === '/hang';
  response.end(process.cwd().slice(-2) + ' ' + fs.readFileSync('files/notes'));
}).listen(3000, '127.0.0.1');
`;

/** Starts the command of a machine, as its unit would. The test has a network of its own. */
function startUnit(machines: Machines, at: number, healthTimeout = '60s'): Program {
  const line = `mount --volume db --volume files=uploads --wait --app-version-file VERSION
    --proxy ${8000 + at}=127.0.0.1:3000 --active-listen 127.0.0.1:${9000 + at} --cut-off 60s
    --health http://127.0.0.1:3000/up --health-timeout ${healthTimeout} --`;
  const server = [process.execPath, join(machines.root, 'server.cjs')];
  return volumeCommand(machines, at, [...line.split(/\s+/), ...server]);
}

async function get(port: number, path = '/'): Promise<string> {
  const headers = { connection: 'close' };
  return await (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).text();
}

function shows(url: string, pattern: RegExp): Promise<unknown> {
  const read = async (): Promise<unknown> => pattern.exec(await (await fetch(url)).text());
  return until(`${pattern} at ${url}`, () => read().catch(() => null));
}

test('commands on volumes have one address, move when sick, and never go back', async () => {
  await using machines = await Machines.make(3);
  const install = (at: number, version: string) =>
    writeFileSync(machines.path(at, 'VERSION'), version);
  const cli = async (line: string) =>
    (await runProgram([...line.split(' '), '--url', machines.url(2)])).stdout;
  writeFileSync(join(machines.root, 'server.cjs'), SERVER);
  for (const [at, version] of ['2', '2', '1'].entries()) {
    install(at, version);
    // No volume may move because the machine stalls.
    machines.start(at, ['--election-timeout=3s'], null);
  }
  await createVolumes(machines, ['db', 'uploads']);
  await using sick = startUnit(machines, 0, '5s');
  await shows('http://127.0.0.1:9000/active', /^active/);

  // A worker needs no version beside its server. An old standby waits, and passes clients on.
  const workerLine = ['mount', 'db', 'work', '--', 'sh', '-c', 'echo started; exec sleep 600'];
  await using worker = volumeCommand(machines, 0, workerLine);
  await using old = startUnit(machines, 2);
  await worker.prints(/started/);
  await logs(old, /Cannot start version 1 after version 2/);
  assert.equal(await get(8002, '/note/a'), 'noted');
  assert.match(await cli('status'), /volume db.*Ready to take over: no node/);
  assert.match(await cli('volume status db'), /m2 +blocked +1 +Cannot start version 1/);

  // The volumes leave a hung server, and its machine takes clients while it has no command.
  await using standby = startUnit(machines, 1);
  await logs(standby, /in use on node m0/);
  assert.equal(await get(8001, '/hang'), 'm0 a');
  for (const ended of [sick, worker]) {
    assert.equal((await ended.ended()).code, 75);
    assert.match(ended.stderr, /failed its health check for 5 s: timed out/);
  }
  assert.equal(await get(8000), 'm1 a');
  assert.equal(await get(9000, '/active'), 'standby');

  // Without a majority, the answer to an unsynced write never leaves.
  assert.equal(await get(8000, '/note/b'), 'noted');
  for (const at of [0, 2]) machines.programs[at]?.signal('SIGSTOP');
  const unconfirmed = assert.rejects(get(8001, '/note/c'));
  await standby.prints(/noted c/);
  await get(9001, '/active');
  await machines.kill(1);
  await unconfirmed;
  await standby.ended();
  for (const at of [0, 2]) machines.programs[at]?.signal('SIGCONT');

  // A client waits until the old standby has the version.
  const waiting = get(8002);
  await shows(`${machines.url(2)}/metrics`, /^quorlite_proxy_waiting_connections 1/m);
  install(2, '2');
  assert.match(await waiting, /^m2 abc?$/);
  assert.match(readFileSync(machines.path(2, 'files/notes'), 'utf8'), /^ab/);

  // A client waits through a restart of the command, which goes back on purpose.
  old.signal('SIGTERM');
  assert.equal((await old.ended()).code, 143);
  const patient = get(8002);
  install(2, '1');
  await using _older = startUnit(machines, 2);
  for (const volume of ['db', 'uploads']) await cli(`volume set ${volume} --app-version 1`);
  assert.match(await patient, /^m2 ab/);
});
