// Tier: service

// One cluster of the three ways in deploy/run, behind its HAProxy. It needs `npm run build`.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../../scripts/root.ts';
import { isolatedTest, run } from '../../fault/isolated.ts';
import { needProgram } from '../programs.ts';
import { System } from './system.ts';

for (const name of ['podman', 'runc', 'catatonit', 'haproxy'])
  needProgram(name, `apt-get install ${name}`);

/** The image is empty. Its programs are those of the system. */
const CONTAINERS = `[containers]
volumes = ["/usr:/usr:ro", "/opt:/opt:ro"]
pids_limit = 0
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"`;

const IMAGE = `mkdir /image; cp -P /bin /sbin /lib /lib64 /image
  tar -C /image -c . | podman import --change 'CMD ["/opt/app/start"]' - localhost/app:latest`;

const QUORLITE = 'QUORLITE_USER=admin:secret QUORLITE_URL=10.0.0.3:4001 quorlite';

const AS_APP = 'setpriv --reuid app --regid app --clear-groups';

function shipped(name: string): string {
  return readFileSync(join(ROOT, 'deploy/run', name), 'utf8');
}

/**
 * The nodes share one system, so each gets a configuration and a folder of its own. Their commands
 * differ too, so they must name their volume.
 */
function shippedFor(node: number, name: string): string {
  return shipped(name)
    .replaceAll('/quorlite.toml', `/n${node}.toml`)
    .replaceAll(/(?<=\/var\/lib\/|StateDirectory=)app/g, node === 3 ? 'app' : `app${node}`)
    .replaceAll(/(?<!join = \[")10\.0\.0\.1/g, `10.0.0.${node}`)
    .replace(/^volume = .*files/m, '$&=files')
    .replace('"n1"', `"n${node}"`)
    .replace('secret = ""', `secret = "${'s'.repeat(32)}"\nelection-timeout = "3s"`);
}

/** A node in a container, with the rights that compose.yaml gives it. */
function composeCommand(): string {
  const capabilities = /cap_add: \[(.*)\]/.exec(shipped('compose.yaml'))?.[1].replaceAll(' ', '');
  return [
    'podman run --init --read-only --tmpfs /tmp --network host --security-opt no-new-privileges',
    `--cap-drop ALL --cap-add ${capabilities} --device /dev/fuse`,
    '-v n3:/var/lib/app -w /var/lib/app -v /etc/quorlite:/etc/quorlite:ro',
    '-e QUORLITE_CONFIG=/etc/quorlite/n3.toml localhost/app quorlite run -- as-app /opt/app/start',
  ].join(' ');
}

function install(system: System): void {
  const units = '/etc/systemd/system';
  const serviceOf = (command: string): string => `[Service]\nExecStart=/usr/bin/env ${command}\n`;
  system.write('/etc/passwd', 'root:x:0:0::/:\napp:x:10001:10001::/:\nhaproxy:x:99:99::/:\n');
  system.write('/etc/group', 'root:x:0:\napp:x:10001:\nhaproxy:x:99:\n');
  system.write('/etc/hosts', '127.0.0.1 localhost\n');
  system.write('/etc/resolv.conf', 'nameserver 127.0.0.1\n');
  system.write('/etc/containers/containers.conf', CONTAINERS);
  system.write('/etc/containers/policy.json', readFileSync('/etc/containers/policy.json'));
  system.write('/local/bin/node', readFileSync(process.execPath), 0o755);
  system.write(
    '/local/bin/quorlite',
    '#!/bin/sh\nexec node /opt/quorlite/bin/quorlite.js "$@"',
    0o755,
  );
  system.write('/local/bin/as-app', shipped('as-app'), 0o755);
  system.write('/etc/quorlite/app.env', '', 0o600);
  for (const name of ['bin/quorlite.js', 'package.json'])
    system.write(`/opt/quorlite/${name}`, readFileSync(join(ROOT, name)));
  system.write('/opt/app/start', readFileSync(join(import.meta.dirname, 'notes.py')), 0o755);
  system.write(
    '/etc/quorlite/users.json',
    '[{"username":"admin","password":"secret","perms":["all"]}]',
  );
  for (const node of [1, 2, 3])
    system.write(`/etc/quorlite/n${node}.toml`, shippedFor(node, 'quorlite.toml'));
  system.write('/etc/quorlite/start-container', shippedFor(2, 'start-container'), 0o755);
  system.write('/etc/haproxy.cfg', shipped('haproxy.cfg'));
  system.write(`${units}/n1.service`, shippedFor(1, 'quorlite-run.service'));
  system.write(`${units}/n2.service`, shippedFor(2, 'quorlite-container.service'));
  system.write(`${units}/n3.service`, serviceOf(composeCommand()));
  system.write(`${units}/haproxy.service`, serviceOf('haproxy -f /etc/haproxy.cfg'));
  system.write(`${units}/service.d/log.conf`, '[Service]\nStandardOutput=append:/run/%N.log\n');
}

async function exercise(system: System): Promise<void> {
  const moveTo = (node: string): Promise<string> =>
    system.until(`${QUORLITE} app move ${node} --wait 60s`);
  const post = (note: string): Promise<string> => system.sh(`curl -sSf -X POST 127.0.0.1/${note}`);
  const notes = (): Promise<string> => system.until('curl -sf 127.0.0.1');
  await system.sh(`${IMAGE}; mkdir -p /var/lib/haproxy; install -d -o app -g app /var/lib/app1/files
    touch /var/lib/app1/files/old; chown app /var/lib/app1/files/old`);
  const doctor = 'quorlite doctor node --config /etc/quorlite/n1.toml -- /opt/app/start || true';
  assert.match(
    await system.sh(doctor),
    /A volume can be mounted, and the whole machine.*start is installed/s,
  );
  await system.sh('systemctl start n1 n2 n3 haproxy');
  await notes();
  await moveTo('n3');
  assert.match(await post('n3'), /^user 10001, capabilities 0: .*n3$/);
  for (const node of ['n1', 'n2']) {
    await moveTo(node);
    assert.match(await post(node), new RegExp(`^user 10001, capabilities 0: .*n3 bye .*${node}$`));
    // The application gets one SIGTERM, and its last write survives.
    await system.sh(`systemctl stop ${node}; ! systemctl is-failed ${node}`);
    assert.match(await notes(), new RegExp(`${node} bye$`));
    await system.sh(`systemctl start ${node}`);
    await moveTo(node);
    const job = `quorlite exec --data /var/lib/app${node[1]}/node -- ls files`;
    assert.match(
      await system.sh(`cd /var/lib/app${node[1]}; ${node === 'n1' ? AS_APP : ''} ${job}`),
      /notes.db/,
    );
    await post(`${node}-killed`);
    await system.sh(`systemctl kill --kill-whom=main --signal=KILL ${node}`);
    await system.until(`systemctl show -P NRestarts ${node} | grep -qx 1`);
    assert.match(await notes(), new RegExp(`${node}-killed$`));
  }

  // The node kills a container whose volume is replaced, and starts a new one.
  await moveTo('n2');
  const at = new Date().toISOString();
  await post('mistake');
  await system.sh(`${QUORLITE} volume restore --at ${at}`);
  await system.until('curl -sf 127.0.0.1 | grep -v mistake');

  // A container ends with its script, although no later start on its machine removes it.
  const id = await system.sh("podman ps -q --no-trunc --filter 'name=^app$'");
  await system.sh(
    `chmod -x /etc/quorlite/start-container; kill -9 $(pgrep -fx 'podman start --attach ${id}')`,
  );
  await system.until(`! podman ps -q --no-trunc | grep -q ${id}`);
  assert.doesNotMatch(await notes(), /mistake|twice/);
}

isolatedTest({
  file: import.meta.filename,
  name: 'the units, the containers and HAProxy keep an application through stops and kills',
  own: 'processes',
  needs:
    'test -w /dev/fuse; test -w "$(findmnt -nft cgroup2 -o TARGET)"; test -x /lib/systemd/systemd',
  scenario: async () => {
    run('ip', 'link', 'set', 'lo', 'up');
    for (const node of [1, 2, 3]) run('ip', 'address', 'add', `10.0.0.${node}/32`, 'dev', 'lo');
    await using system = new System();
    install(system);
    await system.boot();
    // This system has no udev, which would set that mode on its copy of the device.
    await system.sh('chmod 666 /dev/fuse');
    try {
      await exercise(system);
    } finally {
      process.stderr.write(
        await system.sh(
          'systemctl status n1 n2 | grep status= || true; tail /run/*.log /dev/console || true',
        ),
      );
    }
  },
});
