/** Makes a pod look like an installed machine, so that its commands need no options. */

import fs from 'node:fs';
import path from 'node:path';

import { syncName } from '../../../base/disk/durable.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { nodeId } from '../../options/value.ts';
import { COMMON_FILE, INSTANCE_FILE, machineFileOf } from './pod-files.ts';

/** The pod's machine, as Kubernetes knows it. */
export interface PodMachine {
  readonly name: string;
  readonly address: string;
}

/** The pod's folders: the manifest's files, the node's configuration, and the machine's disk. */
export interface PodFolders {
  readonly manifest: string;
  readonly config: string;
  readonly state: string;
}

/** Returns the name of the manifest's cluster. */
export function instanceIn({ manifest }: PodFolders): string {
  const file = path.join(manifest, INSTANCE_FILE);
  if (fs.existsSync(file)) return fs.readFileSync(file, 'utf8');
  throw podError(`${file} is missing. Only the manifest of init --kubernetes runs this command`);
}

/** Whether the manifest has the machine. */
export function isListed({ address }: PodMachine, { manifest }: PodFolders): boolean {
  return fs.existsSync(path.join(manifest, machineFileOf(address, 'toml')));
}

/**
 * Writes the configuration of a listed machine. It can be repeated.
 *
 * @throws {QuorliteError} `configuration` for too long a name, or for another cluster's data
 */
export function setUpPod({ name, address }: PodMachine, folders: PodFolders): void {
  const source = (file: string): string => path.join(folders.manifest, file);
  const target = (file: string): string => path.join(folders.config, file);
  const instance = instanceIn(folders);
  checkName(name);
  markDisk(folders.state, instance);
  fs.chmodSync(folders.config, 0o755);
  const parts = [machineFileOf(address, 'toml'), COMMON_FILE];
  const sections = parts.map((file) => fs.readFileSync(source(file), 'utf8'));
  const configuration = `id = "${name}"\n${sections.join('\n')}`;
  fs.writeFileSync(target('quorlite.toml'), configuration, { mode: 0o600 });
  fs.writeFileSync(target('machine'), `${name} of ${instance}\n`);
  // Through links, a running node sees the certificates and secrets of a later manifest.
  for (const file of ['users.json', 'cluster-secret', 'ca.crt', 'node.pem']) {
    fs.rmSync(target(file), { force: true });
    fs.symlinkSync(
      source(file === 'node.pem' ? machineFileOf(address, 'pem') : file),
      target(file),
    );
  }
}

/** Returns the error for a pod that cannot start its node. */
export function podError(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot set up the pod: ${reason}`);
}

function checkName(name: string): void {
  try {
    nodeId().parse(name);
  } catch (error) {
    throw podError(
      `the machine's name ${name} becomes the node's id, but ${messageOf(error)}. ` +
        "Shorten the name with the kubelet's --hostname-override",
    );
  }
}

/** With old data, a node would skip a restore, or write the archive with another cluster's key. */
function markDisk(state: string, instance: string): void {
  const mark = path.join(state, INSTANCE_FILE);
  const data = path.join(state, 'data');
  const owner = fs.existsSync(mark) ? fs.readFileSync(mark, 'utf8').trim() : 'another node';
  if (owner === instance) return;
  if (fs.existsSync(data) && fs.readdirSync(data).length > 0)
    throw podError(
      `${data} on this machine belongs to ${owner}, but this manifest is for ${instance}. ` +
        'Apply the manifest of that data. If the data is retired, move it away',
    );
  fs.chmodSync(state, 0o700);
  fs.writeFileSync(mark, `${instance}\n`, { flush: true });
  syncName(mark);
  syncName(state);
}
