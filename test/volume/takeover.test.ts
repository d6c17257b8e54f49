// Tier: long

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { runHere } from './commands.ts';
import { IDLE, logs, nextStart, processTests, sh, step, VOLUME } from './volume-test.ts';

const test = processTests(import.meta.filename);

/** Opens a file, and listens on port 3000 as soon as it gets a line. */
const STRANGER = `process.title = 'old-service'; fs.openSync(process.argv[1], 'a'); console.log();
  process.stdin.once('data', () =>
    http.createServer((_, response) => response.end('stranger'))
      .listen(3000, '127.0.0.1', console.log))`;

async function startStranger(file: string) {
  const child = spawn(process.execPath, ['-e', STRANGER, file]);
  await once(child.stdout, 'data');
  const listen = async () => {
    child.stdin.write('\n');
    await once(child.stdout, 'data');
  };
  return Object.assign(child, { listen });
}

async function quorlite(machines: Machines, ...words: string[]): Promise<string> {
  const { stdout, stderr } = await runHere([...words, '--url', machines.url(0)]);
  return stdout + stderr;
}

test('a stranger at the port is named, and gets no client if it uses the bare folder', async () => {
  await using machines = await Machines.make(1);
  const flags = [...VOLUME, '--proxy=127.0.0.1:8080=127.0.0.1:3000', '--proxy-wait=1s'];
  const first = machines.start(0, flags, IDLE);
  await nextStart(machines);
  {
    using front = await startStranger(machines.path(0, 'data/upload'));
    await front.listen();
    assert.equal(await (await fetch('http://127.0.0.1:8080')).text(), 'stranger');
    await logs(first, /Process \d+ \(old-service\) listens on the application's port 3000/);
    assert.match(await quorlite(machines, 'doctor', 'cluster'), /warning.*old-service/i);
  }
  first.signal('SIGTERM');
  await first.ended();

  using old = await startStranger(machines.path(0, 'data/empty.db'));
  machines.start(0, flags, IDLE);
  await nextStart(machines);
  await old.listen();
  await assert.rejects(fetch('http://127.0.0.1:8080'));
  assert.match(
    await quorlite(machines, 'app', 'restart'),
    /Cannot restart.*old-service.*data\/empty.db/,
  );
  old.kill();
  await once(old, 'exit');
  assert.match(await quorlite(machines, 'app', 'restart'), /is serving/);
});

test('a node on a machine that changes', async () => {
  await using machines = await Machines.make(1);
  await sh(machines.root, 'mkdir tmp');
  machines.environments[0] = { TMPDIR: `${machines.root}/tmp` };
  const node = machines.start(0, VOLUME, IDLE);
  await nextStart(machines);

  await step('a temporary folder that takes no files blocks no node', async () => {
    await sh(machines.root, 'mount -t tmpfs -o ro none tmp');
    assert.match(await quorlite(machines, 'app', 'restart'), /is serving/);
  });

  await nextStart(machines);
  await sh(machines.root, 'umount tmp');

  await step(
    'a node that can no longer mount refuses orders, and counts its failed start',
    async () => {
      const breakMount = () =>
        sh(
          machines.root,
          `printf '#!/bin/sh\\necho mount: restricted >&2; exit 1' > failing; chmod +x failing
       mount --bind failing "$(command -v mount)"`,
        );
      const repair = () => sh('/', 'umount -l "$(command -v mount)"');
      await breakMount();
      assert.match(
        await quorlite(machines, 'app', 'restart', '--wait=10s'),
        /Cannot restart.*mount: restricted/,
      );
      assert.match(await quorlite(machines, 'app', 'status'), /is serving/);
      await repair();
      assert.match(await quorlite(machines, 'app', 'restart'), /is serving/);
      await nextStart(machines);

      await breakMount();
      await sh('/', `kill -9 $(pgrep -P ${node.pid} -fx 'sleep 600')`);
      await logs(node, /mount: restricted.*Cannot start the application/);
      const status = await poll('the block', async () =>
        /m0 +blocked +- +[2-9].*/s.exec(await quorlite(machines, 'app', 'status')),
      );
      assert.match(status[0], /could not start: .*mount: restricted/);
      await repair();
      await nextStart(machines);
    },
  );
});

test('nodes with different targets say so', async () => {
  await using machines = await Machines.make(2);
  for (const at of [0, 1])
    machines.start(at, [...VOLUME, `--proxy=127.0.0.1:808${at}=127.0.0.1:300${at}`], IDLE);
  const standby = 1 - (await nextStart(machines));
  const warning = new RegExp(
    `disagree on --proxy: this node has the target 127.0.0.1:300${standby}`,
  );
  await logs(machines.programs[standby], warning);
  assert.match(await quorlite(machines, 'doctor', 'cluster'), warning);
  const metrics = await (await fetch(`${machines.url(standby)}/metrics`)).text();
  assert.match(metrics, /^quorlite_application_warnings 1$/m);
});

test('the removal of the active node lets its application end gently', async () => {
  await using machines = await Machines.make(2);
  const script = "trap 'sleep 3; echo bye > data/last; exit' TERM; echo started; sleep 600 & wait";
  for (const at of [0, 1]) machines.start(at, VOLUME, ['sh', '-c', script]);
  const active = await nextStart(machines);
  const removal = await runProgram([
    'cluster',
    'remove',
    `m${active}`,
    '--yes',
    '--url',
    machines.url(1 - active),
  ]);
  assert.equal(removal.code, 0, removal.stderr);
  assert.equal(await sh(machines.path(await nextStart(machines)), 'cat data/last'), 'bye');
});
