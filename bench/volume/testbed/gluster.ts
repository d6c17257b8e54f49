import fs from 'node:fs';
import { join } from 'node:path';

import { outputOf, startServer, untilLogged, untilServing } from './programs.ts';
import type { Testbed } from './testbed.ts';

const DAEMON = '/usr/sbin/glusterd';

/** Gives a daemon its own system folders. Without DNS, its lookups of addresses end at once. */
const DAEMON_SCRIPT = `
  for path in /run /var/lib /var/log; do mount -t tmpfs tmpfs $path; done
  mkdir /var/log/glusterfs
  echo 'hosts: files' >/run/nsswitch.conf
  mount --bind /run/nsswitch.conf /etc/nsswitch.conf
  echo mounted >&2
  exec ${DAEMON} --no-daemon`;

/** The bricks end with their daemon, because it is the first process of their namespace. */
const OWN_PROCESSES = ['unshare', '--pid', '--mount-proc', '--kill-child'];

/** Mounts GlusterFS with its defaults and a replica on each machine. Returns the folder. */
export async function mountGluster(stack: AsyncDisposableStack, testbed: Testbed): Promise<string> {
  if (!fs.existsSync(DAEMON))
    throw new Error('Run "apt-get install glusterfs-server", or leave gluster out of --systems');
  const machines = await testbed.connect(stack);
  const [own, ...others] = machines;
  const startDaemon = (enter: readonly string[]) => {
    const server = startServer(stack, [...enter, ...OWN_PROCESSES, 'sh', '-ec', DAEMON_SCRIPT]);
    stack.defer(() => server.end('SIGKILL'));
    return server;
  };
  const daemon = startDaemon(own.enter);
  for (const { enter } of others) startDaemon(enter);
  await untilLogged(daemon, 'mounted');

  const spaces = `/proc/${daemon.pid}/ns`;
  const beside = ['nsenter', `--mount=${spaces}/mnt`, `--pid=${spaces}/pid_for_children`];
  const cli = [...beside, 'gluster', '--mode=script'];
  const order = (...words: string[]) => untilServing(daemon, () => outputOf(...cli, ...words));
  for (const { host } of others) await order('peer', 'probe', host);
  const bricks = machines.map(({ host, directory }) => `${host}:${directory}/brick`);
  await order('volume', 'create', 'bench', 'replica', '3', ...bricks, 'force');
  await order('volume', 'start', 'bench');

  const folder = join(own.directory, 'mount');
  fs.mkdirSync(folder);
  const flags = ['--no-daemon', '--log-file=-', '--volfile-id=bench', '-s', own.host];
  const client = startServer(stack, ['glusterfs', ...flags, folder]);
  // A client also works with two bricks, so wait until a new file reaches all three.
  let probes = 0;
  await untilServing(client, async () => {
    const name = `probe-${probes++}`;
    await fs.promises.writeFile(join(folder, name), '');
    for (const { directory } of machines) fs.accessSync(join(directory, 'brick', name));
  });
  return folder;
}
