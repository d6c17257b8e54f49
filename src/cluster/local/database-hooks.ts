import type { GroupId } from '../../base/pure/ids.ts';
import type { FormerChanges } from '../../database/changes/former-changes.ts';
import { Recorder } from '../../database/history/recorder.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import type { OpenDatabaseOptions } from '../../database/open.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { PinGate } from './pin-gate.ts';
import type { RunSources } from './run-sources.ts';

/** What an open database needs of its node. The callbacks may be replaced at any time. */
interface HookedNode {
  readonly runSources: RunSources;
  readonly history: HistoryStore;
  readonly formerChanges: FormerChanges;
  readonly pinGate: PinGate;
  readonly members: readonly unknown[];
  onSnapshot(group: GroupId): void;
  onDamagedPage(group: GroupId): void;
  repairUnusable(group: GroupId): Promise<void>;
}

/** Connects a database to the node's stores of earlier states and changes, and its repairs. */
export function hooksOf(
  node: HookedNode,
  group: GroupId,
  directory: string,
): Partial<OpenDatabaseOptions> {
  return {
    runSource: group === CLUSTER_GROUP ? undefined : node.runSources.of(group),
    makeRecorder: (main: MainFile) =>
      group === CLUSTER_GROUP ? null : new Recorder(node.history, group, main),
    admitChange: (change) => node.pinGate.admitChange(group, change),
    onSnapshot: () => node.onSnapshot(group),
    onDamagedPage: () => node.onDamagedPage(group),
    repairUnusable: node.members.length === 1 ? () => node.repairUnusable(group) : undefined,
    handOverChanges: () => node.formerChanges.keep(group, directory),
  };
}
