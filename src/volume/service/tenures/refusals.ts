/** Why a node may not attach a volume. `attempt` continues "Cannot ". */

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { sh } from '../../../base/pure/sh.ts';
import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import { checkVolume } from '../../tables/databases.ts';
import type { VolumeParts } from '../../tables/group.ts';
import { checkUse } from '../../tables/left-out.ts';

/** The volume has a holder that lives. */
export class VolumeInUse extends QuorliteError {
  readonly holder: NodeId;

  constructor(volume: string, holder: NodeId) {
    super('locked', `the volume ${volume} is in use on node ${holder}`);
    this.holder = holder;
  }
}

/** The volume's creation is under way, or was interrupted. */
export class VolumeUnfinished extends QuorliteError {}

/** Catches up with the catalog, and gives it the tables that tenures need. */
export async function prepareCatalog({ agent, operations }: VolumeParts): Promise<void> {
  await agent.catchUp(STEP_MS);
  await operations.upgrade();
}

/** @throws {QuorliteError} `invalid-request` if this node is unfit for good, else `not-ready` */
export function checkNode(parts: VolumeParts, attempt: string): void {
  const { node } = parts;
  if (node.isWitness)
    throw refusal(attempt, `node ${node.id} is a witness, and has no data. Use another node`);
  if (isLeaving(parts))
    throw refusal(attempt, `node ${node.id} is leaving the cluster. Use another node`);
  const problem = temporaryObstacleOf(parts);
  if (problem !== null) throw new QuorliteError('not-ready', `Cannot ${attempt}: ${problem}`);
}

/** @throws {QuorliteError} unless this node's catalog has the volume, ready to be attached */
export function checkAttachable(parts: VolumeParts, volume: string, isCreating: boolean): void {
  const { agent, operations } = parts;
  const attempt = `attach the volume ${volume}`;
  checkVolume(agent, volume);
  const metadata = operations.get(metadataDatabaseOf(volume)).record;
  // The store would refuse only after the request has taken its other volumes from their holder.
  checkUse(agent.catalog, metadata, { kind: 'mount' });
  const { attached } = metadata.settings;
  if (attached === undefined)
    throw refusal(
      attempt,
      'it belongs to the application of "quorlite run". To take it from there, stop that ' +
        'application, and run: ' +
        sh`quorlite volume set ${volume} --mode attach`,
    );
  if (attached.unfinished === true && !isCreating)
    throw new VolumeUnfinished(
      'invalid-request',
      `Cannot ${attempt}: its creation has not finished. Wait for it, or create the volume again`,
    );
}

/** Returns why this node cannot hold volumes for now, or null. */
export function temporaryObstacleOf(parts: VolumeParts): string | null {
  const { node } = parts;
  return hasHangingDisk(parts) ? 'the disk of this node hangs' : node.missingCopies();
}

/** Whether this node is being removed from the cluster. */
export function isLeaving({ node }: VolumeParts): boolean {
  return node.members.some(({ id, role }) => id === node.id && role === 'leaving');
}

/** Whether the disk keeps this node from following a cluster that can go on without it. */
export function hasHangingDisk({ node }: VolumeParts): boolean {
  const { disks } = node.opened;
  return disks.hangs && disks.problem !== null && node.members.length > 1;
}

/** Returns the error for a request that only an operator can make possible. */
export function refusal(attempt: string, reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot ${attempt}: ${reason}`);
}
