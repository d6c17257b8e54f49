import type { NodeBlobs } from '../../database/blobs/node-blobs.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';

interface LineParts {
  readonly history: HistoryStore;
  readonly blobs: NodeBlobs;
  readonly isArchived: boolean;
}

/** Makes a node's history give way below the line of `--keep-free`, and before writes stop. */
export function followFreeLine(parts: LineParts, { space, disks }: OpenedNode): void {
  const { history, blobs } = parts;
  history.line.source = {
    keepFreeBytes: () => space.keepFreeBytes,
    isArchived: () => parts.isArchived,
    isAccounted: () =>
      history.isKnown && [...blobs.volumes].every(({ key }) => history.blobs.isCounted(key)),
  };
  space.onBelowLine = (): void => {
    if (!disks.hangs) history.onBelowLine();
  };
  space.onShortage = (neededBytes): void => {
    if (!disks.hangs) history.onShortage(neededBytes);
  };
}
