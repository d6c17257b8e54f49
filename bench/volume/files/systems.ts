/** The systems that store the benchmark's files. Each lasts until its `stack` is disposed. */

import fs from 'node:fs';

import { findFreePorts } from '../../../src/base/net/free-ports.ts';
import { Machines } from '../../../test/cluster/run/machines.ts';
import { run } from '../../../test/fault/isolated.ts';
import type { Network } from '../../systems/network.ts';
import { VolumeCluster } from '../cluster.ts';
import { temporaryDirectory } from '../processes.ts';
import { FileClients, type FileStorage } from './clients.ts';

/** A folder on the disk. */
export function localFolderIn(stack: AsyncDisposableStack): FileStorage {
  const folder = temporaryDirectory(stack);
  const forget = ['dd', 'if={}', 'iflag=nocache', 'count=0', ';'];
  const failOver = () =>
    Promise.resolve(run('find', folder, '-path', '*/big*/*', '-exec', ...forget));
  return { folder, stores: [folder], pids: [], failOver };
}

/** The least that three copies cost in Node: the writer and two others checksum, write and sync. */
export async function startFileFloor(stack: AsyncDisposableStack): Promise<FileStorage> {
  const own = localFolderIn(stack);
  const copyTo = await findFreePorts(2);
  const jobs = copyTo.map((port) => ({
    action: { kind: 'receive', port } as const,
    directory: temporaryDirectory(stack),
    count: 1,
    ms: 0,
  }));
  const others = new FileClients(stack, jobs.length);
  await others.run(...jobs);
  const stores = [own.folder, ...jobs.map(({ directory }) => directory)];
  return { ...own, stores, copyTo, pids: others.pids };
}

/** A volume of the package at `root`. With `network`, its nodes talk through that. */
export async function startVolume(
  stack: AsyncDisposableStack,
  { root, network, flags }: { root: string; network: Network | null; flags: readonly string[] },
): Promise<VolumeCluster> {
  const script = `${root}/dist/cli/main.js`;
  if (!fs.existsSync(script)) throw new Error(`${script} is missing. Run: npm run build`);
  const machines = stack.use(await Machines.make(3, network?.portFor.bind(network)));
  machines.scripts.push(script, script, script);
  return await VolumeCluster.start(machines, flags);
}
