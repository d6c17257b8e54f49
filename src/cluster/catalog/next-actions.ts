/** What the catalog's leader must do next. This is a pure function of durable state and reports. */

import type { GroupId, Incarnation } from '../../base/pure/ids.ts';
import { RELEASE_FORMAT } from '../../database/state/entry.ts';
import { metadataDatabaseOf } from './names.ts';
import { placementActions } from './placement/next-moves.ts';
import type { Presence } from './placement/placement.ts';
import { type Catalog, type DatabaseRecord, isAligned, type Operation } from './records.ts';
import { volumeOfOperation } from './volume-rules.ts';

/** An operation is aborted if the node that makes its copy has been unreachable for this long. */
export const LOST_MS = 6000;

/** How many databases of a cluster are restored at the same time. */
const RESTORES_MAX = 4;

/** What the leader knows about the nodes. */
export interface Situation extends Presence {
  /** The lowest `RELEASE_FORMAT` that a member has, or may have when it connects. */
  readonly format: number;
  /** Whether the leader has an archive from which it can fill the planned names. */
  readonly mayRestore: boolean;
  /** How long the node has been unreachable; 0 if it is connected. */
  absentMs(incarnation: Incarnation): number;
}

/** An idempotent step. `transitions.ts` has the effect of each. */
export type Action =
  | { readonly kind: 'upgrade' | 'place' }
  | { readonly kind: 'note format'; readonly format: number }
  | { readonly kind: 'restore'; readonly name: string }
  | { readonly kind: 'align' | 'abort'; readonly id: GroupId }
  | { readonly kind: 'finish' | 'restore volumes'; readonly token: string }
  | { readonly kind: 'depart'; readonly incarnation: Incarnation };

/** Returns the steps that are due. They do not depend on each other. */
export function nextActions(catalog: Catalog, situation: Situation): Action[] {
  const { databases, unsettled, operations, departures } = catalog;
  const actions: Action[] = [];
  if (wantsUpgrade(catalog, situation)) actions.push({ kind: 'upgrade' });
  if (catalog.isUpgraded && situation.format > catalog.format)
    actions.push({ kind: 'note format', format: situation.format });
  for (const name of situation.mayRestore ? catalog.planned.keys().take(RESTORES_MAX) : [])
    actions.push({ kind: 'restore', name });
  for (const record of unsettled.values()) {
    const { id, maker } = record;
    if (maker === null && !isAligned(record)) actions.push({ kind: 'align', id });
    if (maker !== null && isLost(maker, situation)) actions.push({ kind: 'abort', id });
  }
  const isReady = (id: GroupId | null): boolean =>
    id === null || isAligned(databases.get(id) as DatabaseRecord);
  const decided = operations.filter(({ phase }) => phase === 'decided');
  const names = new Set(decided.map(({ name }) => name));
  for (const operation of decided) {
    const { token, old, made, name, isForced } = operation;
    const volume = volumeOfOperation(catalog, operation);
    const metadata = volume === null ? name : metadataDatabaseOf(volume);
    // A volume's metadata is replaced first, so nobody finds the old one beside restored files.
    const followsMetadata = name !== metadata && names.has(metadata);
    if (!isForced && awaitsFiles(catalog, operation)) continue;
    if (isForced || (isReady(old) && isReady(made) && !followsMetadata))
      actions.push({ kind: 'finish', token });
  }
  for (const token of catalog.volumeRestores) actions.push({ kind: 'restore volumes', token });
  for (const { role, incarnation } of situation.members)
    if (role === 'leaving' && !departures.has(incarnation))
      actions.push({ kind: 'depart', incarnation });
  if (placementActions(catalog, situation).length > 0) actions.push({ kind: 'place' });
  return actions;
}

/** Whether a step may become due without a change of the catalog. */
export function isWaiting(catalog: Catalog): boolean {
  const isMade = ({ maker }: DatabaseRecord): boolean => maker !== null;
  const mayNote = catalog.isUpgraded && catalog.format < RELEASE_FORMAT;
  return mayNote || catalog.cohorts.size > 0 || catalog.unsettled.values().some(isMade);
}

/** Whether the maker of a copy will not finish it. After a recovery, it may be no member. */
function isLost(maker: Incarnation, situation: Situation): boolean {
  const isMember = situation.members.some(({ incarnation }) => incarnation === maker);
  return !isMember || situation.absentMs(maker) >= LOST_MS;
}

/** A volume's metadata is dropped last, so no moment has its other databases without it. */
function awaitsFiles(catalog: Catalog, operation: Operation): boolean {
  const { kind, old } = operation;
  if (kind !== 'drop' || old === null || !catalog.attached.has(old)) return false;
  const volume = volumeOfOperation(catalog, operation);
  return catalog.operations.some(
    (one) => one !== operation && volumeOfOperation(catalog, one) === volume,
  );
}

/** A single node with only `main` leaves its catalog empty, and so starts faster. */
function wantsUpgrade({ isUpgraded, databases }: Catalog, { members }: Situation): boolean {
  return !isUpgraded && (members.length > 1 || databases.size > 1);
}
