/** Checks a command line of `quorlite volume mount`, and turns it into the request for the node. */

import path from 'node:path';

import { socketPathsOf } from '../../../application/launch/health-probe.ts';
import { COVER_SOURCE, isVolumeMount } from '../../../process/mount-sources.ts';
import { readMountTable } from '../../../process/mount-table.ts';
import { resolveTrusted } from '../../../process/pinned-path.ts';
import {
  mountRefusal,
  type MountRequestOrder,
  type OrderedFolder,
  ownPidNamespace,
  type ServingOrder,
} from '../../../volume/attach/protocol.ts';
import { relativeIn } from '../../../volume/mount/folder-guard.ts';
import { parseVolumeOption } from '../../../volume/mount/volume-options.ts';
import { conflictOfVersions } from '../../run-command/lifecycle-options.ts';
import { flagWithoutProxy } from '../../run-command/proxy-options.ts';
import type { MountOptions } from './options.ts';

/** A command line of `quorlite volume mount`. */
export interface MountLine extends MountOptions {
  /** A name and a directory, or nothing. */
  readonly pair: readonly string[];
  readonly words: readonly string[];
}

/** Separates the arguments from the command. Without `--volume`, they may follow `--` too. */
export function lineOf(
  options: MountOptions,
  given: readonly (string | null)[],
  words: readonly string[],
): MountLine {
  const pair = given.filter((word) => word !== null);
  if (options.volume.length > 0) return { ...options, pair, words };
  const all = [...pair, ...words];
  return { ...options, pair: all.slice(0, 2), words: all.slice(2) };
}

/** @throws {QuorliteError} `configuration` */
export function orderOf(line: MountLine): MountRequestOrder {
  const { words, wait, force, cutOff, stopTimeout } = line;
  const folders = foldersOf(line);
  const serving = servingOf(line);
  if (serving !== null) checkOutsideVolumes(serving, folders);
  return {
    kind: 'mount',
    folders,
    serving,
    user: words.length === 0 ? 'anyone' : 'command',
    wait,
    force,
    ...(cutOff !== null && { cutOffMs: cutOff }),
    stopMs: stopTimeout,
    caller: process.pid,
    pidNamespace: ownPidNamespace(),
  };
}

function foldersOf({ pair, volume }: MountLine): OrderedFolder[] {
  const [name = null, directory = null] = pair;
  if (directory === null && (name !== null || volume.length === 0))
    throw mountRefusal(
      'give its name and a directory, or --volume DIRECTORY=NAME. A command follows after --',
    );
  const first = name === null || directory === null ? [] : [{ name, given: directory }];
  return [...first, ...volume.map(parseVolumeOption)].map((one) => ({
    volume: one.name,
    directory: resolveTrusted(path.resolve(one.given)),
  }));
}

function servingOf(line: MountLine): ServingOrder | null {
  const { proxy, proxyWait, proxyProtocol, proxyNoHold, activeListen } = line;
  const { health, healthTimeout, startTimeout, appVersion, appVersionFile } = line;
  const conflict = conflictOfVersions(line) ?? flagWithoutProxy({ ...line, gate: false });
  if (conflict !== null) throw mountRefusal(conflict);
  const given = Object.entries({
    proxy: proxy[0] ?? null,
    health,
    'active-listen': activeListen,
    'app-version': appVersion,
    'app-version-file': appVersionFile,
  }).find(([, value]) => value !== null);
  if (given === undefined) return null;
  if (line.words.length === 0) throw mountRefusal(`--${given[0]} needs a command after --`);
  return {
    proxy,
    proxyWait,
    proxyProtocol,
    proxyNoHold,
    activeListen,
    health,
    healthTimeout,
    startTimeout,
    appVersion,
    appVersionFile: appVersionFile && path.resolve(appVersionFile),
  };
}

/** The node opens these paths. In a volume, its call would wait for the node itself. */
function checkOutsideVolumes(serving: ServingOrder, folders: readonly OrderedFolder[]): void {
  const mounted = readMountTable('self')
    .filter((mount) => isVolumeMount(mount) || mount.source === COVER_SOURCE)
    .map(({ point }) => point);
  const roots = [...folders.map(({ directory }) => directory), ...mounted];
  const sockets = socketPathsOf(serving);
  for (const file of sockets.concat(serving.appVersionFile ?? [])) {
    const real = resolveTrusted(file);
    const root = roots.find((one) => relativeIn({ path: one, given: one }, real) !== null);
    if (root !== undefined)
      throw mountRefusal(`the node uses ${file}, which must be outside the volume at ${root}`);
    if (sockets.includes(file) && real !== file)
      throw mountRefusal(`the node follows no link to a socket. Write ${real} in place of ${file}`);
  }
}
