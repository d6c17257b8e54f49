/** What the kinds need to know of a group. Nothing here wakes it. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { Parts } from '../control/parts.ts';
import type { PastExchange } from '../past/exchange.ts';
import { recordIn } from '../past/history-nodes.ts';

/** What the kinds work with. */
export interface ScrubParts extends Parts {
  readonly exchange: Pick<PastExchange, 'receiver' | 'isFetching'>;
}

/** Who has the files of a group's database. Only an open machine changes them. */
export type DatabaseCustody =
  | { readonly kind: 'open'; readonly machine: DatabaseMachine }
  /** With `ended`, the history has them. With `none`, the node has no copy. */
  | { readonly kind: 'closed' | 'ended' | 'none' };

/** @throws {QuorliteError} `not-ready` while the files pass from one to another */
export function custodyOf({ node, agent }: Parts, group: GroupId): DatabaseCustody {
  const machine = node.machines.get(group);
  if (group === CLUSTER_GROUP && machine !== undefined) return { kind: 'open', machine };
  if (node.isWitness) return { kind: 'none' };
  if (!agent.isCurrent || node.history.isReplacing(group)) throw changing();
  const hosted = node.host.groups.all.get(group);
  if (hosted === undefined) {
    if (!agent.catalog.retired.has(group)) return { kind: 'none' };
    const { disk, storage } = node.opened;
    if (disk.exists(storage.directory.databaseLocation(group))) throw changing();
    return { kind: node.history.standingOf(group) === 'none' ? 'none' : 'ended' };
  }
  if (hosted.awaitsCopy) return { kind: 'none' };
  if (hosted.stage === 'asleep') return { kind: 'closed' };
  if (hosted.open === null) throw changing();
  if (machine === hosted.open.machine.machine) return { kind: 'open', machine };
  if (hosted.open.machine.needsClosing) throw changing();
  return { kind: 'closed' };
}

/** Returns the living groups of this node, and all ended ones. */
export function storedGroups({ node, agent }: Parts): GroupId[] {
  return node.isWitness ? [] : [...new Set([...node.held.keys(), ...agent.catalog.retired.keys()])];
}

/** Returns a text such as "the database shop". */
export function groupText({ agent }: Parts, group: GroupId): string {
  if (group === CLUSTER_GROUP) return 'the catalog';
  const record = recordIn(agent.catalog, group);
  if (record === null) return `the group ${group}`;
  return `the ${record.endedMs === null ? '' : 'dropped or replaced '}database ${record.name}`;
}

/** Creates the error for files that cannot be judged at this moment. */
export function changing(): QuorliteError {
  return new QuorliteError('not-ready', 'its files are being opened, closed or replaced');
}
