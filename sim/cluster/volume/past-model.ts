/**
 * The promise of docs/guide/undo-on-a-volume.md: a volume "at a time" is as it was after some call,
 * no earlier than the last one that had returned by then. An undo gives what a failover would have.
 */

import { must } from '../../../src/base/pure/assert.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { Folder } from '../../volume/folder.ts';
import { difference, VolumeModel } from '../../volume/model.ts';
import { firstFolder } from './folders.ts';

/** The times that a time may stand for, given how far the clocks are off. */
export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A folder that a tenure has found, has begun to make, or was promised. */
interface Seen {
  readonly kind: 'found' | 'call' | 'promise';
  readonly tenure: number;
  readonly timeMs: number;
  readonly folder: Folder;
}

/** Judges what the first tenure after a restore finds. Returns a violation, or null. */
type Judge = (tenure: number, found: Folder) => string | null;

/** All folders that a volume has had. Methods return a violation, or null. */
export class PastModel {
  /** The restore that may take effect now, until a tenure has found its result. */
  expected: Window | 'undo' | null = null;
  readonly #nowMs: () => number;
  readonly #seen: Seen[] = [];
  /** The model of each group that has had the folder, oldest first. */
  readonly #models = new Map<GroupId, VolumeModel>();
  /** The times whose changes a recovery may have lost. */
  #lost: Window | null = null;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The times at which calls have returned. */
  get times(): number[] {
    return this.#seen.filter(({ kind }) => kind !== 'call').map(({ timeMs }) => timeMs);
  }

  /** Returns the model for the tenures whose folder is in this group. */
  modelOf(group: GroupId): VolumeModel {
    const known = this.#models.get(group);
    if (known !== undefined) return known;
    const earlier = [...this.#models.values()];
    const isFirst = earlier.length === 0 && this.expected === null;
    const judge: Judge = (tenure, found) => {
      const { expected } = this;
      this.expected = null;
      if (expected === null) return 'the volume was replaced without a restore';
      if (expected !== 'undo') return this.check(expected, found);
      return must(earlier.at(-2), () => 'There is no restore to undo').onFound(tenure, found);
    };
    const onSeen = (seen: Omit<Seen, 'timeMs'>): void => {
      this.#seen.push({ ...seen, timeMs: this.#nowMs() });
    };
    const model = new ObservedModel(onSeen, isFirst ? null : judge);
    this.#models.set(group, model);
    return model;
  }

  /** The next tenure must find the folder of `fromMs` or a later one, even in the same group. */
  onRecovery(fromMs: number): void {
    this.#models.clear();
    this.#lost = { fromMs, toMs: this.#nowMs() };
    this.expected = { fromMs, toMs: Infinity };
  }

  /** A restore or an export has given `found`. `shown` returns the part that it can know. */
  check(
    { fromMs, toMs }: Window,
    found: Folder,
    shown = (folder: Folder): Folder => folder,
  ): string | null {
    const all = this.#seen.toSorted((a, b) => a.tenure - b.tenure);
    const first = all.findLastIndex(({ kind, timeMs }) => kind !== 'call' && timeMs < fromMs);
    const last = all.findLastIndex(({ timeMs }) => timeMs <= toMs);
    // A restore takes effect before a tenure finds it.
    const next = all.slice(last + 1).find(({ kind }) => kind === 'found') ?? [];
    const isNextNear = all.slice(last + 1).find(({ kind }) => kind !== 'call') === next;
    const possible = [
      ...all.slice(Math.max(0, first), last + 1),
      ...(isNextNear ? [next].flat() : []),
      ...this.#recoveredFor(toMs),
    ];
    if (possible.findLast(({ folder }) => difference(shown(folder), found) === '') !== undefined)
      return null;
    const ends = [possible[0], possible.at(-1)].map(
      (one) => one && difference(shown(one.folder), found),
    );
    const text = `it is none of the ${possible.length} folders of its time`;
    return `${text}. First: ${ends[0]}. Last: ${ends[1]}`;
  }

  /** A time whose changes are lost may show the folder with which the volume has continued. */
  #recoveredFor(timeMs: number): Seen[] {
    const lost = this.#lost;
    if (lost === null || timeMs <= lost.fromMs || timeMs > lost.toMs) return [];
    return this.#seen.filter((one) => one.kind === 'found' && one.timeMs > lost.toMs).slice(0, 1);
  }
}

/** The model of the tenures between two restores. */
class ObservedModel extends VolumeModel {
  readonly #onSeen: (seen: Omit<Seen, 'timeMs'>) => void;
  #judge: Judge | null;
  #last: Folder | null = null;

  constructor(onSeen: (seen: Omit<Seen, 'timeMs'>) => void, judge: Judge | null) {
    super(firstFolder());
    this.#onSeen = onSeen;
    this.#judge = judge;
  }

  override onFound(tenure: number, folder: Folder): string | null {
    const judge = this.#judge;
    this.#judge = null;
    const afterFailover = super.onFound(tenure, folder);
    const violation = judge === null ? afterFailover : judge(tenure, folder);
    this.#onSeen({ kind: 'found', tenure, folder });
    return violation;
  }

  override onCall(tenure: number, folder: Folder): void {
    super.onCall(tenure, folder);
    if (this.#last?.names !== folder.names || this.#last.inodes !== folder.inodes)
      this.#onSeen({ kind: 'call', tenure, folder });
    this.#last = folder;
  }

  override onPromise(tenure: number, folder: Folder): string | null {
    this.#onSeen({ kind: 'promise', tenure, folder });
    return super.onPromise(tenure, folder);
  }
}
