// Two nodes with attached volumes, a witness, and an encrypted archive. Node `n` has the data
// directory `nN`, and serves HTTP at `address(n)`.

import * as fs from 'node:fs';

import type { Program } from '../../cluster/program.ts';
import { sh } from '../../volume/volume-test.ts';
import { archiveOf } from '../0.4/setup.ts';
import { describeFolder } from '../0.5/machines.ts';
import { address, type Site } from '../site.ts';

export const DATA_NODES: readonly number[] = [1, 2];
export const WITNESS = 3;

/** The stored settings of a volume, as `GET /volumes` gives them. */
export interface VolumeSettings {
  readonly volume: string;
  readonly kind: string;
  readonly owner: object | null;
  readonly exclude: readonly string[];
  readonly maxBytes: number | null;
}

/** Gives the site's commands the archive's key, and the first node as their target. */
export function setVariables(site: Site): void {
  site.env['QUORLITE_ARCHIVE_KEY'] = 'k'.repeat(32);
  site.env['QUORLITE_URL'] = `http://${address(1)}`;
}

/** Starts all three nodes, and waits until they are ready. */
export async function startCluster(site: Site): Promise<void> {
  for (const n of [...DATA_NODES, WITNESS]) startMember(site, n);
  await site.ready(...DATA_NODES, WITNESS);
}

/** Starts one of those nodes. `root` selects another release. */
export function startMember(site: Site, n: number, root?: string): Program {
  const peers = DATA_NODES.map((node) => address(5 + node));
  const role = n === WITNESS ? '--role witness' : '--bootstrap-expect 2';
  const cluster = `--join ${peers.join()} --archive ${archiveOf(site)} ${role}`;
  return site.startIn('.', commandLineOf(n, cluster), root);
}

/** Returns the arguments of node `n`. `cluster` has the flags with which it finds its data. */
export function commandLineOf(n: number, cluster: string): string[] {
  const own = `--id n${n} --data n${n} --http ${address(n)} --peer ${address(5 + n)}`;
  return `serve ${own} --election-timeout 3s ${cluster}`.split(' ');
}

/** Runs `quorlite volume` with the words of `line`. */
export async function volumeCommand(site: Site, line: string): Promise<void> {
  await site.run(['volume', ...line.split(' ')]);
}

/** Mounts a volume on node `n`, and returns its folder. */
export async function mount(site: Site, volume: string, n: number): Promise<string> {
  const folder = site.path(`mounts/${volume}-${n}`);
  await volumeCommand(site, `mount ${volume} ${folder} --data n${n} --wait`);
  return folder;
}

/** Returns the settings of all volumes. */
export async function listSettings(site: Site): Promise<VolumeSettings[]> {
  const { volumes } = await site.json<{ volumes: VolumeSettings[] }>(1, 'GET /volumes');
  return volumes
    .map(({ volume, kind, owner, exclude, maxBytes }) => ({
      volume,
      kind,
      owner,
      exclude,
      maxBytes,
    }))
    .sort((a, b) => a.volume.localeCompare(b.volume));
}

/** Describes the replicated entries of a folder, with their extended attributes and ACLs. */
export async function describeVolume(folder: string): Promise<string[]> {
  const script = `
    getfattr -RPhd -e hex -m '^(user|system)\\.' . |
      awk '/^# file/ { file = $3 } /=/ { print file, $0 }' | LC_ALL=C sort`;
  const attributes = (await sh(folder, script)).split('\n');
  return [...(await describeFolder(folder)), ...attributes];
}

/** Exports a volume with these flags, and describes the result. */
export async function describeExport(
  site: Site,
  volume: string,
  ...flags: readonly string[]
): Promise<string[]> {
  using folder = fs.mkdtempDisposableSync(site.path('export-'));
  await site.call(['volume', 'export', folder.path, '--volume', volume, ...flags]);
  return await describeVolume(folder.path);
}
