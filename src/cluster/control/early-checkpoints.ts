/**
 * A write takes most of its disk space only at the next checkpoint, and a deletion frees none
 * before that. So a node that is short of space writes checkpoints early, while they still fit.
 */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { Parts } from './parts.ts';

const LOOK_MS = 500;
const RETRY_MS = 3000;

/** A database gets a checkpoint for this much of changed pages, of freed ones, or of log. */
const DUE_BYTES = 4_194_304;

/** A journal below this part of `--keep-free` is not worth further checkpoints. */
const JOURNAL_SHARE = 1 / 32;

/** A full witness keeps logs of this part of a file, because the journal can copy so much. */
const SHORT_LOGS_SHARE = 1 / 8;

/** What a checkpoint needs beside its pages. */
const OVERHEAD_BYTES = 65_536;

/** Looks at the databases in memory until the node stops. */
export function checkpointEarly({ node, scope, clock }: Parts): void {
  const { space, storage, disks } = node.opened;
  /** A checkpoint that has saved nothing is repeated only after a pause. */
  const retryAt = new WeakMap<DatabaseMachine, number>();
  space.promisedBytes = () =>
    node.machines.values().reduce((sum, { growthBytes }) => sum + growthBytes, 0);
  scope.every(LOOK_MS, () => {
    if (!space.isBelowLine || disks.hangs) return;
    storage.journal.shrink();
    if (node.isWitness) freeJournalOfWitness(node);
    const isPressing = space.freeBytes < FREE_BYTES.history || node.history.line.threatensUndos;
    if (!isPressing && storage.journal.status().bytes < space.keepFreeBytes * JOURNAL_SHARE) return;
    // The journal can delete a file only when no log needs any of its entries.
    const isUrgent = storage.journal.status().spaceLow || space.freeBytes < 2 * DUE_BYTES;
    const trailingBytes =
      isUrgent || node.history.line.threatensUndos ? 0 : node.blobs.trailingBytes;
    for (const [group, machine] of node.machines) {
      const replica = node.host.groups.replica(group);
      if (replica === null || clock.now() < (retryAt.get(machine) ?? 0)) continue;
      const { unsavedBytes } = machine.fullDisk;
      const freedBytes = machine.main.pageCount * PAGE_BYTES - machine.bytes;
      const logBytes = replica.logBytes - trailingBytes;
      const isLarge = Math.max(unsavedBytes, logBytes, freedBytes) >= DUE_BYTES;
      if (!isLarge && !(space.low && unsavedBytes > 0)) continue;
      const lackingBytes = machine.checkpointBytes + OVERHEAD_BYTES - space.freeBytes;
      if (lackingBytes <= 0) {
        const { changedIndex } = machine;
        retryAt.set(machine, clock.now() + RETRY_MS);
        replica.compact(trailingBytes, (_isShorter, durable) => {
          if (unsavedBytes > 0 && durable >= changedIndex) retryAt.delete(machine);
        });
      } else if (isLarge || node.blobs.ofFolder(group) !== null) {
        // This checkpoint frees pages, files of the journal, or the contents of deleted files.
        storage.journal.lendSpare({ neededBytes: lackingBytes, freedBytes });
      }
    }
  });
}

/**
 * Empties the long logs of a witness whose journal refuses entries. Its handoff then discards what
 * a node with data lacks, so this waits until writes depend on it, and spares the short logs.
 */
function freeJournalOfWitness({ host, opened }: Parts['node']): void {
  const replicas = host.groups.awakeIds.flatMap((group) => host.groups.replica(group) ?? []);
  const catalog = host.requests.replica;
  if (![catalog, ...replicas].some((one) => one?.room.isShort === true)) return;
  const { journal } = opened.storage;
  // The first files of a journal are small. Their room may not suffice for a new one.
  if (opened.space.freeBytes + journal.status().bytes <= journal.segmentBytes) return;
  let leftBytes = SHORT_LOGS_SHARE * journal.segmentBytes - (catalog?.logBytes ?? 0);
  for (const replica of replicas.sort((a, b) => a.logBytes - b.logBytes)) {
    leftBytes -= replica.logBytes;
    if (leftBytes < 0) replica.compact(0, () => {});
  }
}
