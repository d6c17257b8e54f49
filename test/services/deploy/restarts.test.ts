// Tier: service
// Alone: with the default timeouts, no write may fail during the restarts.

// What docs/reference/systemd.md promises, with the shipped units. It needs `npm run build`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../../scripts/root.ts';
import { isolatedTest, run } from '../../fault/isolated.ts';
import { System } from './system.ts';

const UNITS = '/etc/systemd/system';

/** Appends each path to a file, and answers with that file. It ends gently, and dies of SIGHUP. */
const APPLICATION = `#!/usr/bin/env node
const fs = require('fs');
const server = require('http').createServer(({ url }, response) => {
  fs.appendFileSync('files/log', url + '\\n');
  response.end(fs.readFileSync('files/log'));
}).listen('/run/app/http.sock');
process.on('SIGTERM', () => setTimeout(() => server.close(), 500));`;

const WITHOUT_ROOT = `[Service]
User=app
AmbientCapabilities=CAP_NET_BIND_SERVICE
RuntimeDirectory=`;

function shipped(name: string, node: number): string {
  return readFileSync(join(ROOT, 'deploy', name), 'utf8')
    .replace('/quorlite.toml', `/n${node}.toml`)
    .replaceAll(/(?<=\/var\/lib\/|StateDirectory=)(?:app|quorlite)/g, `n${node}`)
    .replaceAll(/(?<!join = \[")10\.0\.0\.1/g, `10.0.0.${node}`)
    .replace('8080=127.0.0.1:3000', '80=unix:/run/app/http.sock')
    .replace('http://127.0.0.1:3000/', 'unix:/run/app/http.sock')
    .replace(', "10.0.0.3:4002"', '')
    .replace('bootstrap-expect = 3', node === 3 ? 'role = "witness"' : 'bootstrap-expect = 2')
    .replace('"n1"', `"n${node}"`)
    .replace('secret = ""', `secret = "0123456789abcdef"\nelection-timeout = "3s"`);
}

/** n1 is root, n2 has neither root nor user namespaces, n3 is a witness, and n4 a lone sidecar. */
function install(system: System): void {
  system.write('/etc/passwd', 'root:x:0:0::/:\napp:x:901:901::/:\nquorlite:x:902:902::/:\n');
  system.write('/etc/group', 'root:x:0:\napp:x:901:\nquorlite:x:902:\n');
  system.write('/local/bin/node', readFileSync(process.execPath), 0o755);
  system.write(
    '/local/bin/quorlite',
    '#!/bin/sh\nexec node /opt/quorlite/bin/quorlite.js "$@"',
    0o755,
  );
  for (const name of ['bin/quorlite.js', 'package.json'])
    system.write(`/opt/quorlite/${name}`, readFileSync(join(ROOT, name)));
  system.write('/opt/app/start', APPLICATION, 0o755);
  system.write('/etc/quorlite/app.env', '');
  system.write('/etc/quorlite/users.json', '[{"username":"a","password":"b","perms":["all"]}]');
  for (const node of [1, 2])
    system.write(`/etc/quorlite/n${node}.toml`, shipped('run/quorlite.toml', node));
  system.write('/etc/quorlite/n3.toml', shipped('systemd/quorlite.toml', 3));
  system.write('/etc/quorlite/n4.toml', 'data = "/var/lib/n4/data"\ndb = "/var/lib/n4/app.db"');
  const units = [
    shipped('run/quorlite-run.service', 1),
    shipped('run/quorlite-run.service', 2).replace('--run-as=app', '') + WITHOUT_ROOT,
    shipped('systemd/quorlite.service', 3).replace('WatchdogSec=120', 'WatchdogSec=15'),
    shipped('systemd/quorlite.service', 4).replace(/serve (.*)/, 'sidecar $1 -- sleep 600'),
  ];
  for (const [at, unit] of units.entries()) system.write(`${UNITS}/n${at + 1}.service`, unit);
  system.write(`${UNITS}/service.d/log.conf`, '[Service]\nStandardOutput=append:/run/%N.log\n');
}

async function exercise(system: System): Promise<void> {
  const show = (property: string, unit: string) =>
    system.sh(`systemctl show -P ${property} ${unit}`);
  // As under one DNS name, the client takes the next address if it cannot connect.
  const write = (path: string) =>
    system.sh(`curl -sSf --resolve app:80:10.0.0.1,10.0.0.2 app${path}`);
  await system.sh(
    'chmod 666 /dev/fuse; install -d -o app /run/app; timeout 100 systemctl start n1',
  );
  assert.match(await show('StatusText', 'n1'), /Waiting for the other nodes/);
  await system.sh('timeout 100 systemctl start n2; timeout 100 systemctl start n3');
  await system.until('curl -sf 10.0.0.1');

  const written: string[] = [];
  const done = new AbortController();
  const writeAll = async (): Promise<void> => {
    while (!done.signal.aborted) {
      await write(`/${written.length}`);
      written.push(`/${written.length}`);
    }
  };
  const restarts = system.sh('for n in n1 n2 n3 n1; do timeout 100 systemctl restart $n; done');
  await Promise.all([writeAll(), restarts.finally(() => done.abort())]);
  assert.deepEqual((await write('/')).match(/\/\d+/g), written);
  assert.match(await system.sh('cat /run/n2.log'), /with fusermount3.*Started the application/s);

  const pid = await system.sh('pgrep -fx "node /opt/app/start"');
  await system.sh('systemctl reload n1 n2 n3');
  await system.sh(
    'install -d -o quorlite /var/lib/n4; install -o quorlite /dev/null /var/lib/n4/app.db; ' +
      'timeout 100 systemctl start n4',
  );
  assert.equal(await show('StatusText', 'n4'), 'Ready. Application: serving');
  assert.equal(await show('NRestarts', 'n3'), '0');
  await system.sh('systemctl kill --kill-whom=main --signal=STOP n3');
  await system.until('systemctl show -P NRestarts n3 | grep -qx 1');
  assert.equal(await system.sh('pgrep -fx "node /opt/app/start"'), pid);

  await system.sh('systemctl stop n1 n2 n3 n4; timeout 100 systemctl start n1');
  assert.match(await show('StatusText', 'n1'), /Waiting for a majority/);
  await system.sh('timeout 100 systemctl start n2');
  assert.deepEqual((await write('/')).match(/\/\d+/g), written);
}

isolatedTest({
  file: import.meta.filename,
  name: 'restarts in turn fail no write, a reload kills nothing, and a hung node restarts',
  own: 'processes',
  needs:
    'test -w /dev/fuse; test -w "$(findmnt -nft cgroup2 -o TARGET)"; ' +
    'test -x /lib/systemd/systemd; fusermount3 -V',
  scenario: async () => {
    run('ip', 'link', 'set', 'lo', 'up');
    for (const node of [1, 2, 3]) run('ip', 'address', 'add', `10.0.0.${node}/32`, 'dev', 'lo');
    await using system = new System({ refusesUserNamespaces: true });
    install(system);
    await system.boot();
    try {
      await exercise(system);
    } finally {
      process.stderr.write(await system.sh('tail -n 15 /run/*.log /dev/console || true'));
    }
  },
});
