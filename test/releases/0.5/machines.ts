// Three machines that run application.mjs on the volume `data`. Machine `n` is the folder
// `machineN`. Its node serves HTTP at `address(n)`, and its proxy listens at `address(10 + n)`.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';

import type { ApplicationReport } from '../../../src/base/pure/application-report.ts';
import type { Program } from '../../cluster/program.ts';
import { run } from '../../fault/isolated.ts';
import { sh } from '../../volume/volume-test.ts';
import { archiveOf, VOTERS } from '../0.4/setup.ts';
import { address, type Site } from '../site.ts';

export const APPLICATION: string = join(import.meta.dirname, 'programs/lib/application.mjs');

/** Where the application listens. */
export const TARGET: string = address(14);

/** Installs the application on each machine, and makes the folder of the archive. */
export function install(site: Site): void {
  fs.mkdirSync(site.path('archive'));
  for (const n of VOTERS) fs.cpSync(APPLICATION, site.path(`machine${n}/application.mjs`));
}

/** Starts machine `n`. `root` selects another release. */
export function startMachine(site: Site, n: number, root?: string): Program {
  const peers = VOTERS.map((voter) => address(5 + voter));
  const cluster = `--join ${peers.join()} --bootstrap-expect 3 --archive ${archiveOf(site)}`;
  return site.startIn(`machine${n}`, commandLineOf(n, cluster), root);
}

/** Returns the arguments of machine `n`. `cluster` has the flags with which it finds its data. */
export function commandLineOf(n: number, cluster: string): string[] {
  const line = [
    `run --id n${n} --data ../n${n} --http ${address(n)} --peer ${address(5 + n)} ${cluster}`,
    `--volume data --exclude data/cache --proxy ${address(10 + n)}=${TARGET}`,
    `--election-timeout 3s --health tcp://${TARGET} -- node application.mjs ${TARGET}`,
  ];
  return line.join(' ').split(' ');
}

/** Waits until the application serves on one of the machines `among`, and returns that one. */
export function activeMachine(site: Site, among: readonly number[] = VOTERS): Promise<number> {
  const probe = async (n: number): Promise<number> => {
    const { state, node } = await site.json<ApplicationReport>(n, 'GET /application');
    assert.deepEqual([state, node], ['serving', `n${n}`]);
    return n;
  };
  return site.eventually(() => Promise.any(among.map(probe)));
}

/** Moves the application to machine `n`. A node that has just started may refuse that at first. */
export async function moveTo(site: Site, n: number): Promise<void> {
  await site.eventually(async () => {
    if ((await activeMachine(site)) !== n) await site.json(n, `POST /application/move?node=n${n}`);
  });
  await activeMachine(site, [n]);
}

/** Kills all processes of a site, and removes the mounts that they leave. */
export async function killMachines(site: Site): Promise<void> {
  await site.kill();
  await site.eventually(() => {
    const mounts = run('findmnt', '-ln', '-o', 'TARGET').split('\n');
    for (const path of mounts.filter((one) => one.startsWith(site.path('/'))))
      run('umount', '-l', path);
  });
}

/** Describes the replicated entries of a folder, with the hashes of files and of SQL contents. */
export async function describeFolder(folder: string): Promise<string[]> {
  const script = `
    export LC_ALL=C
    find . -path './cache/*' -prune -o -name '*.db-*' -o -printf '%p %y %m %U:%G %l\\n' \\
      -type f ! -name '*.db' -printf '%p %n links, %s bytes, at %Ts\\n' -exec sha256sum {} + | sort
    for file in *.db; do
      echo "$file" $(sqlite3 "$file" 'PRAGMA integrity_check' '.sha3sum --schema')
    done`;
  return (await sh(folder, script)).split('\n');
}

/** Exports the volume with these flags, and describes the result. */
export async function describeExport(site: Site, ...flags: readonly string[]): Promise<string[]> {
  using folder = fs.mkdtempDisposableSync(site.path('export-'));
  await site.call(['volume', 'export', folder.path, ...flags]);
  return await describeFolder(folder.path);
}
