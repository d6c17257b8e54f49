/** What the clients of the project have seen, and the checks of that. All share one clock. */

export const ITEM_KINDS = ['rows', 'files', 'keys'] as const;

export type ItemKind = (typeof ITEM_KINDS)[number];

export interface TimeSpan {
  readonly beganMs: number;
  readonly endedMs: number;
}

/** An answered request. Its `number` was written, or was the highest one read. Numbers rise. */
export interface ItemAnswer extends TimeSpan {
  readonly kind: ItemKind;
  readonly url: string;
  readonly number: number;
  readonly version: number;
}

/** The answers of one trial, in the order of their arrival. */
export class ProjectHistory {
  readonly writes: ItemAnswer[] = [];
  readonly reads: ItemAnswer[] = [];
  readonly restores: (TimeSpan & { readonly toMs: number })[] = [];

  /** The acknowledged writes that a read during `span` must find. */
  required(kind: ItemKind, span: TimeSpan): ItemAnswer[] {
    const begun = this.restores.filter(({ beganMs }) => beganMs <= span.endedMs);
    return this.writes.filter(
      (write) =>
        write.kind === kind &&
        write.endedMs < span.beganMs &&
        !begun.some(({ toMs, endedMs }) => write.endedMs >= toMs && write.beganMs <= endedMs),
    );
  }

  /** The writes that a restore has taken back before `span`. */
  undone(kind: ItemKind, span: TimeSpan): ItemAnswer[] {
    const ended = this.restores.filter(({ endedMs }) => endedMs < span.beganMs);
    return this.writes.filter(
      (write) =>
        write.kind === kind &&
        ended.some(({ toMs, beganMs }) => write.beganMs > toMs && write.endedMs < beganMs),
    );
  }

  /** Whether a read misses an earlier write, or shows one that was taken back. */
  isStale(read: ItemAnswer): boolean {
    return (
      this.required(read.kind, read).some(({ number }) => number > read.number) ||
      this.undone(read.kind, read).some(({ number }) => number === read.number)
    );
  }

  /** The longest time between two acknowledged writes of one kind, of those that end later. */
  longestPauseMs(sinceMs: number): number {
    const pauses = ITEM_KINDS.flatMap((kind) => {
      const times = this.writes.filter((one) => one.kind === kind).map(({ endedMs }) => endedMs);
      return times.slice(1).map((time, at) => (time > sinceMs ? time - times[at] : 0));
    });
    return Math.max(...pauses);
  }
}
