/** What a pod finds and notes on its machine's disk, beside the node's data. */

import fs from 'node:fs';
import path from 'node:path';

import { syncName } from '../../../base/disk/durable.ts';
import { INSTANCE_FILE } from './pod-files.ts';
import { podError } from './pod-source.ts';

/** Whether a node is to fill a new cluster from an archive, and whether that must have content. */
export type RestoreDuty = 'none' | 'optional' | 'required';

const RESTORE_FILE = 'restore';

/** Whether the disk has the data of a member of that cluster. */
export function isMemberDisk(state: string, instance: string): boolean {
  const file = path.join(state, 'data/quorlite.json');
  if (ownerOf(state) !== instance || !fs.existsSync(file)) return false;
  // A damaged file counts, so that the node starts and reports it.
  return !/"clusterId":\s*null|"hasLeft":\s*true/.test(fs.readFileSync(file, 'utf8'));
}

/**
 * Marks the disk as that cluster's. With other data, a node would skip a restore, or write the
 * archive with another cluster's key.
 *
 * @throws {QuorliteError} `configuration` if it has the data of another cluster
 */
export function markDisk(state: string, instance: string): void {
  const data = path.join(state, 'data');
  const owner = ownerOf(state);
  if (owner === instance) return;
  if (fs.existsSync(data) && fs.readdirSync(data).length > 0)
    throw podError(
      `${data} on this machine belongs to ${owner}, but this pod is for ${instance}. ` +
        'Apply the Secret or the manifest of that data. If the data is retired, move it away',
    );
  fs.chmodSync(state, 0o700);
  writeNote(path.join(state, INSTANCE_FILE), `${instance}\n`);
  syncName(state);
}

/** Notes the duty of a node without data, so that it goes on after an interrupted restore. */
export function noteRestoreDuty(state: string, duty: RestoreDuty): void {
  writeNote(path.join(state, RESTORE_FILE), `${duty}\n`);
}

/** Returns that duty. A disk of release 0.7 has none. */
export function restoreDutyIn(state: string): RestoreDuty {
  const file = path.join(state, RESTORE_FILE);
  const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trim() : 'none';
  return text === 'none' || text === 'optional' ? text : 'required';
}

function ownerOf(state: string): string {
  const mark = path.join(state, INSTANCE_FILE);
  return fs.existsSync(mark) ? fs.readFileSync(mark, 'utf8').trim() : 'another node';
}

function writeNote(file: string, text: string): void {
  fs.writeFileSync(file, text, { flush: true });
  syncName(file);
}
