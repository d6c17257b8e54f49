// Tier: long

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { connect } from 'node:tls';
import { promisify } from 'node:util';

import { ROOT } from '../../scripts/root.ts';
import { until } from '../cluster/nodes.ts';
import { MAIN } from '../cluster/program.ts';
import { repetitions } from '../soak.ts';
import { isolatedTest, run } from './isolated.ts';
import { Network, NETWORK_NEEDS } from './network.ts';

const FOUNDERS = [1, 2, 3];
const ENV = { PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
const UNIT = '/etc/systemd/system/quorlite.service';

/** A checkout finds no installed node by itself. */
const INSTALLED = 'QUORLITE_MACHINE=/etc/quorlite';

/** Does what systemd does with the unit's user and command. */
const AS_USER = `setpriv --reuid $(sed -n 's/^User=//p' ${UNIT}) --regid quorlite --clear-groups`;
const START = `exec ${AS_USER} $(sed -n 's/^ExecStart=//p' ${UNIT}) --election-timeout 5s`;

/** Longer than a node keeps the connection of a peer that has not proved a current secret. */
const REVOCATION_MS = 13_000;

/** Each write costs a TLS handshake. */
const WRITE_PAUSE_MS = repetitions({ usual: 400, soak: 100 });

const read = (name: string): string => fs.readFileSync(`quorlite-cluster/${name}`, 'utf8');
const hostOf = (machine: number): string => `10.77.0.${machine}`;

/** Makes the program available to all users, and gives each machine an /etc and a /var. */
function prepare(root: string): void {
  run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', root);
  process.chdir(root);
  run('sh', '-ec', 'mkdir bin package; mkdir -m 1777 cache; touch node');
  run('mount', '--rbind', ROOT, 'package');
  run('mount', '--bind', process.execPath, 'node');
  const main = `${root}/node ${root}/package/${relative(ROOT, MAIN)}`;
  const launcher = `#!/bin/sh\nNODE_COMPILE_CACHE=${root}/cache exec ${main} "$@"`;
  fs.writeFileSync('bin/quorlite', launcher, { mode: 0o755 });
  fs.writeFileSync('bin/systemctl', '#!/bin/sh\ntest $1 != is-active', { mode: 0o755 });
  run('mount', '--bind', 'bin', '/usr/local/bin');
  for (const machine of [...FOUNDERS, 4]) {
    run('mkdir', '-p', `m${machine}/etc/systemd/system`, `m${machine}/var/lib`);
    fs.writeFileSync(`m${machine}/etc/passwd`, 'root:x:0:0::/:/bin/sh\n');
    fs.writeFileSync(`m${machine}/etc/group`, 'root:x:0:\n');
  }
}

function wordsOn(machine: number, script: string): string[] {
  const mounts = `mount --bind m${machine}/etc /etc; mount --bind m${machine}/var /var`;
  return [
    `--net=/run/netns/q${machine}`,
    'unshare',
    '--mount',
    'sh',
    '-ec',
    `${mounts}; ${script}`,
  ];
}

async function on(machine: number, script: string): Promise<string> {
  return (await promisify(execFile)('nsenter', wordsOn(machine, script), { env: ENV })).stdout;
}

async function atDesk(script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', script], { env: ENV })).stdout;
}

function start(machine: number, stack: AsyncDisposableStack): ChildProcess {
  const child = spawn('nsenter', wordsOn(machine, START), { env: ENV, stdio: 'inherit' });
  const exited = once(child, 'exit');
  stack.defer(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return child;
}

/** Sends one request on a new connection, and never repeats it. */
async function ask(machine: number, path: string, sql?: string): Promise<string> {
  const sent = request(`https://${hostOf(machine)}:4001${path}`, {
    agent: false,
    ca: read('ca.crt'),
    auth: /admin:\w+/.exec(read('client.env'))?.[0],
    method: sql === undefined ? 'GET' : 'POST',
    headers: { 'content-type': 'application/json' },
  });
  sent.end(sql && JSON.stringify([sql]));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

async function shows(machine: number, path: string, pattern: RegExp): Promise<void> {
  const look = async (): Promise<object | null> => {
    // tidy-allow words: each look costs a TLS handshake
    await setTimeout(200);
    return pattern.exec(await ask(machine, path).catch(String));
  };
  await until(`${pattern} on machine ${machine}`, look, 90_000);
}

async function serialAt(machine: number, port: number): Promise<string> {
  const pem = read('n1/node.pem');
  const socket = connect({ host: hostOf(machine), port, ca: read('ca.crt'), cert: pem, key: pem });
  await once(socket, 'secureConnect');
  const { serialNumber } = socket.getPeerCertificate();
  socket.destroy();
  return serialNumber;
}

async function rotate(): Promise<void> {
  await atDesk(
    'quorlite init --new-secret --renew --name db.example.com; quorlite init --drop-old-secret',
  );
  await assert.rejects(on(1, 'quorlite-cluster/update-2/n1/install'), /in their order/);
  await assert.rejects(on(1, 'quorlite-cluster/update-1/n2/install'), /for another machine/);
  for (const update of [1, 2])
    for (const machine of FOUNDERS) {
      await on(machine, `quorlite-cluster/update-${update}/n${machine}/install`);
      await shows(machine, '/metrics', new RegExp(`^quorlite_cluster_secrets ${3 - update}`, 'm'));
    }
  await assert.rejects(on(1, 'quorlite-cluster/update-1/n1/install'), /secret from update-2/);
  assert(new X509Certificate(read('update-1/n1/node.pem')).checkHost('db.example.com'));
  assert.match(await on(1, 'cat /etc/quorlite/quorlite.toml'), /^http-allow-host = .*"db.ex/m);
  // tidy-allow words: the writes must outlast a disconnection that should not happen
  await setTimeout(REVOCATION_MS);
  for (const machine of FOUNDERS) {
    const { serialNumber } = new X509Certificate(read(`update-1/n${machine}/node.pem`));
    for (const port of [4001, 4002]) assert.equal(await serialAt(machine, port), serialNumber);
  }
}

async function changeOptions(): Promise<void> {
  const config = '/etc/quorlite/quorlite.toml';
  await atDesk(`echo 'zone = "b"' > options.toml; quorlite init --options options.toml`);
  const install = 'quorlite-cluster/update-4/n4/install';
  await assert.rejects(on(4, `echo 'zone="a"' >> ${config}; ${install}`), /sets zone already/);
  await on(4, `sed -i 's/^zone.*/log-level = "warn"/' ${config}; ${install}; ${install}`);
  const lines = await on(4, `grep -E '^(id|zone|log-level) ' ${config}`);
  assert.equal(lines, 'id = "n4"\nlog-level = "warn"\nzone = "b"\n');
  await assert.rejects(on(4, `sed -i '/^# End/d' ${config}; ${install}`), /Put the other back/);
}

/** Writes through all nodes during `work`, and returns the number of rows. */
async function underLoad(work: () => Promise<void>): Promise<number> {
  const done = new AbortController();
  const answers: string[] = [];
  const writers = FOUNDERS.map(async (machine) => {
    while (!done.signal.aborted) {
      answers.push(await ask(machine, '/db/execute', 'INSERT INTO t VALUES (1)').catch(String));
      // tidy-allow words: this paces the load
      await setTimeout(WRITE_PAUSE_MS);
    }
  });
  await Promise.all([work().finally(() => done.abort()), ...writers]);
  assert.deepEqual(
    answers.filter((one) => !/^200 .*"rows_affected":1/.test(one)),
    [],
  );
  return answers.length;
}

async function scenario(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-init-'));
  // The repository is mounted below this folder, so it must not be removed recursively.
  stack.defer(() => fs.rmdirSync(root));
  void new Network(4);
  prepare(root);
  stack.defer(() => void run('umount', '--lazy', root));
  await atDesk(`quorlite init ${FOUNDERS.map(hostOf).join(' ')}`);
  for (const machine of FOUNDERS) await on(machine, `quorlite-cluster/n${machine}/install`);
  await assert.rejects(on(1, 'quorlite-cluster/n2/install'), /belongs to another node/);
  await assert.rejects(on(1, 'setpriv --reuid 7 cat /etc/quorlite/cluster-secret'), /denied/);
  const nodes = FOUNDERS.map((machine) => start(machine, stack));
  for (const machine of FOUNDERS) await shows(machine, '/readyz', /^200/);
  for (const { pid } of nodes)
    assert.match(fs.readFileSync(`/proc/${pid}/status`, 'utf8'), /Uid:\s[1-9]/);
  await ask(1, '/db/execute', 'CREATE TABLE t (a)');
  const rows = await underLoad(rotate);

  // This machine knows only the new secret.
  await atDesk(`quorlite init --add ${hostOf(4)}`);
  await on(4, 'quorlite-cluster/update-3/n4/install');
  const added = start(4, stack);
  await shows(4, '/db/query?level=none&q=SELECT+count(*)+FROM+t', new RegExp(`\\[${rows}\\]`));
  assert.match(await atDesk('. quorlite-cluster/client.env; quorlite status'), /^n4 +up/m);
  assert.match(await on(4, `${INSTALLED} quorlite status`), /4 of 4 voters/);
  await assert.rejects(on(4, `${INSTALLED} setpriv --reuid 7 quorlite status`), /as root/);
  await assert.rejects(on(4, 'quorlite status'), /127.0.0.1:4001: connection refused/);

  added.kill('SIGKILL');
  await once(added, 'exit');
  await changeOptions();
  await on(4, 'find /var/lib/quorlite/data/journal -type f -exec chown root {} +');
  const cause = /journal\/.* belongs to root.*chown -R/s;
  const doctor = `${AS_USER} quorlite doctor node --config /etc/quorlite/quorlite.toml`;
  await assert.rejects(on(4, doctor), { stdout: cause });
  await assert.rejects(on(4, START), cause);
}

isolatedTest({
  file: import.meta.filename,
  name: 'a cluster from init gets a new secret and new certificates without a failed write',
  own: 'processes',
  needs: `${NETWORK_NEEDS}; setpriv --reuid 7 true`,
  scenario,
});
