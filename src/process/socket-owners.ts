/**
 * Finds out, in the sweeper's process, who has the sockets that listen at the application's ports.
 */

import fs from 'node:fs';
import path from 'node:path';

import { markIn } from './mark.ts';
import { InstanceMembers, type InstanceScope } from './members.ts';
import { COVER_SOURCE, isVolumeMount } from './mount-sources.ts';
import { type MountEntry, readMountTable } from './mount-table.ts';
import { allProcesses, readProcess, withDescendants } from './processes.ts';
import { unlessStuck } from './stuck.ts';

/** What the node asks. */
export interface SocketQuestion {
  readonly inodes: readonly number[];
  readonly running: InstanceScope | null;
  /** The folders of the volumes. */
  readonly folders: readonly string[];
}

/** Who has a socket. A process of another user can be `unknown`. */
export type SocketOwner =
  | { readonly kind: 'instance' | 'unknown' }
  | {
      readonly kind: 'stranger';
      readonly pid: number;
      readonly name: string;
      readonly mark: string | null;
      /** A file of a bare or set-aside folder, which the process or a descendant has open. */
      readonly bareFile: string | null;
    };

/** The targets of a process's descriptors, by their numbers. */
type Descriptors = ReadonlyMap<string, string>;

/** Only the first descriptors of a process are read. Listeners and databases are opened early. */
const DESCRIPTORS_MAX = 1024;

/** Returns the owner of each of the question's sockets. */
export async function findSocketOwners(question: SocketQuestion): Promise<SocketOwner[]> {
  const members =
    question.running === null ? [] : await new InstanceMembers(question.running).search();
  const all = allProcesses();
  const read = new Map<number, Descriptors>();
  const descriptors = async (pid: number): Promise<Descriptors> => {
    const found = read.get(pid) ?? (await descriptorsOf(pid));
    read.set(pid, found);
    return found;
  };
  const ownerOf = async (inode: number): Promise<SocketOwner> => {
    for (const candidate of [...members, ...all]) {
      const { pid, name } = candidate;
      if (![...(await descriptors(pid)).values()].includes(`socket:[${inode}]`)) continue;
      if (members.includes(candidate)) return { kind: 'instance' };
      let bareFile: string | null = null;
      // With socket activation, the listener is the ancestor of all processes.
      for (const one of pid === 1 ? [] : withDescendants(all, [pid]))
        bareFile ??= await bareFileOf(one, await descriptors(one), question.folders);
      return { kind: 'stranger', pid, name, mark: markIn(readProcess(pid, 'limits')), bareFile };
    }
    return { kind: 'unknown' };
  };
  const owners: SocketOwner[] = [];
  for (const inode of question.inodes) owners.push(await ownerOf(inode));
  return owners;
}

async function descriptorsOf(pid: number): Promise<Descriptors> {
  const found = new Map<string, string>();
  const readAll = async (): Promise<void> => {
    for (const number of (await fs.promises.readdir(`/proc/${pid}/fd`)).slice(0, DESCRIPTORS_MAX)) {
      const target = await unlessStuck(fs.promises.readlink(`/proc/${pid}/fd/${number}`));
      if (target !== null) found.set(number, target);
    }
  };
  await unlessStuck(readAll());
  return found;
}

/**
 * Compares places on the disks, because a path may mean another file in a container or a volume.
 */
async function bareFileOf(
  pid: number,
  descriptors: Descriptors,
  folders: readonly string[],
): Promise<string | null> {
  const mounts = readMountTable(pid);
  const places = folders.flatMap(barePlacesOf);
  for (const [number, file] of descriptors) {
    if (!file.startsWith('/')) continue;
    const info = await unlessStuck(fs.promises.readFile(`/proc/${pid}/fdinfo/${number}`, 'utf8'));
    const mount = mounts.find(({ id }) => info?.includes(`\nmnt_id:\t${id}\n`));
    if (mount !== undefined && places.some((place) => placeOf(mount, file).startsWith(place)))
      return file;
  }
  return null;
}

/** Returns how the places of the files in a bare folder begin, and of those that were set aside. */
function barePlacesOf(folder: string): string[] {
  const disk = readMountTable('self')
    .filter((mount) => !isVolumeMount(mount) && mount.source !== COVER_SOURCE)
    .filter(({ point }) => `${folder}/`.startsWith(path.join(point, '/')))
    .sort((a, b) => a.point.length - b.point.length)
    .at(-1);
  if (disk === undefined) return [];
  const place = placeOf(disk, folder);
  return [path.join(place, '/'), `${place}.before-quorlite`];
}

function placeOf({ device, root, point }: MountEntry, file: string): string {
  return device + path.join(root, path.relative(point, file));
}
