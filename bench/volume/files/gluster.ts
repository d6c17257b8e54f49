import fs from 'node:fs';

import { readMountTable } from '../../../src/process/mount-table.ts';
import { until } from '../../../test/cluster/nodes.ts';
import { run } from '../../../test/fault/isolated.ts';
import { problemOf, Program } from '../../systems/program.ts';
import { temporaryDirectory } from '../processes.ts';
import type { FileStorage } from './clients.ts';

/** GlusterFS refuses 127.0.0.1 for its bricks. */
const HOST = '127.1.1.1';
const DAEMON = '/usr/sbin/glusterd';

/** GlusterFS with three replicas and its defaults. It covers system folders, so `isolate` first. */
export async function startGluster(stack: AsyncDisposableStack): Promise<FileStorage> {
  if (!fs.existsSync(DAEMON))
    throw new Error('Run "apt-get install glusterfs-server", or leave gluster out of --systems');
  const root = temporaryDirectory(stack);
  const folder = `${root}/mount`;
  const stores = [0, 1, 2].map((at) => `${root}/brick-${at}`);
  const gluster = (...words: string[]): string =>
    run('gluster', '--mode=script', 'volume', ...words);
  for (const path of ['/run', '/var/lib/glusterd', '/var/log'])
    run('mount', '-t', 'tmpfs', 'tmpfs', path);
  for (const path of [folder, '/var/log/glusterfs']) fs.mkdirSync(path);
  run('ip', 'address', 'replace', `${HOST}/8`, 'dev', 'lo');
  run(
    DAEMON,
    '--pid-file=/run/glusterd.pid',
    `--xlator-option=management.transport.socket.bind-address=${HOST}`,
  );
  stack.defer(() => void process.kill(pidIn('/run/glusterd.pid'), 'SIGKILL'));
  gluster('create', 'bench', 'replica', '3', ...stores.map((path) => `${HOST}:${path}`), 'force');
  gluster('start', 'bench');
  stack.defer(() => void gluster('stop', 'bench'));
  const client = new Program('glusterfs', ['-N', '-s', HOST, '--volfile-id=bench', folder]);
  const mount = async (): Promise<void> => {
    client.start();
    await until('the mount of GlusterFS', () => {
      const problem = problemOf('GlusterFS', [client]);
      if (problem !== null) throw new Error(problem);
      return readMountTable('self').find(({ point }) => point === folder) ?? null;
    });
  };
  await mount();
  stack.defer(() => client.end('SIGTERM'));
  const bricks = fs.globSync('/run/gluster/vols/bench/*.pid').map(pidIn);
  if (bricks.length !== stores.length) throw new Error(`${bricks.length} bricks have started`);
  return {
    folder,
    stores,
    get pids() {
      return [client.pid, ...bricks];
    },
    failOver: () => client.end('SIGTERM').then(mount),
  };
}

function pidIn(file: string): number {
  const pid = Number(fs.readFileSync(file, 'latin1'));
  if (!(pid > 1)) throw new Error(`${file} has no process id`);
  return pid;
}
