import type { JournalEnd } from './journal-end.ts';
import type { Change, Ledger } from './ledger.ts';
import type { MetaFile } from './meta.ts';
import type { SegmentCollector } from './segment-collector.ts';

/** A batch of changes made durable by one sync. */
export interface Flush {
  readonly changes: Change[];
  readonly dones: (() => void)[];
  entries: number;
}

/** Returns a batch without changes. */
export function emptyFlush(): Flush {
  return { changes: [], dones: [], entries: 0 };
}

/** The parts of a journal that learn of a batch's changes. */
export interface FlushParts {
  readonly ledger: Ledger;
  readonly meta: MetaFile;
  readonly end: JournalEnd;
  readonly collector: SegmentCollector;
}

/** Tells the parts of a finished batch. Returns whether the meta file must be saved. */
export function applyFlush(flush: Flush, { ledger, meta, end, collector }: FlushParts): boolean {
  let isMetaStale = false;
  const { active, written } = end;
  for (const change of flush.changes) {
    ledger.apply(change, active.seq, written);
    switch (change.kind) {
      case 'entries':
      case 'commit':
        end.hints.set(change.group, change.commit);
        break;
      case 'hard-state':
        meta.set(change.group, change.hardState);
        isMetaStale = true;
        break;
      case 'forgotten':
        meta.set(change.group, null);
        isMetaStale = true;
        collector.isDue = true;
        end.hints.delete(change.group);
        break;
      case 'installed':
      case 'compacted':
      case 'emptied':
        collector.isDue = true;
        break;
      case 'copied':
      case 'recovering':
        break;
    }
  }
  return isMetaStale;
}
