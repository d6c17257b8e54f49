import type { Change } from './ledger.ts';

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
