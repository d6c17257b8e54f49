/**
 * Looks after what stays on this machine although it appears in a volume: caches, excluded files,
 * and other mounts. `TenureMount` calls `prepare`, then `watch`, and at last `onDrained`.
 *
 * The caches are emptied durably before the cluster or the machine records the new mount. So after
 * a crash at any step, the next mount empties them again.
 */

import { addAbortListener } from 'node:events';

import { isOutOfRoom } from '../../../base/disk/out-of-room.ts';
import { must } from '../../../base/pure/assert.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { type FileTrouble, unprotectedProblem } from '../../../base/pure/problems/views.ts';
import { isSystemError } from '../../../base/system/failures.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import { Serial } from '../../../base/system/serial.ts';
import { inspectProcesses } from '../../../process/process-thread.ts';
import { completeSettings } from '../../../sqlite/request/volume-settings.ts';
import { deleteGently } from '../../folders/delete-gently.ts';
import { readLastMount, stalenessOf, writeLastMount } from '../../folders/last-mount.ts';
import { type MountedVolume, returnsEarly, waitRuleOf } from '../../fuse/channel.ts';
import type { VolumeStore } from '../../store/store.ts';
import { unexcludedProblems } from '../folder-watch.ts';
import type { MountOptions } from '../mount.ts';
import { keyOf, reportsOfBypasses } from './bypass-reports.ts';
import { emptyCaches, heapsOf } from './caches.ts';
import { markOutdated, OutdatedFiles } from './outdated.ts';

type LocalStore = Pick<VolumeStore, 'name' | 'holder' | 'attached' | 'close'>;

/** The volumes of a tenure. */
export interface LocalTenure {
  readonly plan: Pick<MountOptions, 'volumes' | 'mark' | 'isGated'>;
  readonly stores: readonly LocalStore[];
}

/** What `LocalFiles` works with. */
export interface LocalFilesOptions {
  readonly scope: Scope;
}

interface WatchedVolume {
  readonly volume: MountedVolume;
  readonly mark: string;
  readonly store: LocalStore;
  readonly outdated: OutdatedFiles;
  outdatedReports: readonly FileTrouble[];
}

/** The pause between two looks doubles from a new mount on, when most containers start. */
const PAUSE_MS = { first: 250, usual: 5000, max: 30_000 };

/** On a machine with many processes, the usual pause is this many times as long as a look. */
const REST_FACTOR = 200;

/** The looks after a new use, whose container may live only briefly. */
const EARLY = { forMs: 3000, pauseMs: 100, restFactor: 10 };

/** The local files of all volumes that an adapter mounts. Without a mount, it sets no timer. */
export class LocalFiles {
  readonly #options: LocalFilesOptions;
  readonly #watched = new Set<WatchedVolume>();
  readonly #nextLook: Alarm;
  readonly #looks = new Serial();
  readonly #deletions = new Serial();
  readonly #deleting = new Set<string>();
  /** The bypasses of the last look. A container that is being set up has some for a moment. */
  #sighted: ReadonlySet<string> = new Set();
  #pauseMs = PAUSE_MS.first;
  #earlyUntil = -Infinity;

  constructor(options: LocalFilesOptions) {
    const { scope } = options;
    this.#options = options;
    this.#nextLook = scope.alarm(() => scope.spawn(this.#looks.run(() => this.#lookAndRest())));
  }

  /** Empties the caches and marks the excluded files of each volume that has moved on. */
  async prepare(tenure: LocalTenure, signal: AbortSignal): Promise<void> {
    // That ends a query which waits for a majority.
    using _withdrawal = addAbortListener(signal, () => {
      for (const store of tenure.stores) store.close(signal.reason);
    });
    for (const volume of tenure.plan.volumes) {
      const isStrict = waitRuleOf(tenure.plan, volume) === 'strict';
      await this.#prepareVolume(volume, storeOf(tenure, volume), isStrict);
      for (const heap of heapsOf(volume)) this.#options.scope.spawn(this.#delete(heap));
    }
  }

  /** Reports outdated files and bypasses until the mount has `ended`. */
  watch(tenure: LocalTenure, ended: AbortSignal): void {
    const problems = problemsOf(this.#options.scope.logger);
    for (const volume of tenure.plan.volumes) {
      const store = storeOf(tenure, volume);
      const outdated = new OutdatedFiles(volume, volume.settings.cache);
      const watched = { volume, mark: tenure.plan.mark, store, outdated, outdatedReports: [] };
      this.#watched.add(watched);
      problems.replace(watched, unexcludedProblems(volume));
      addAbortListener(ended, () => {
        this.#watched.delete(watched);
        problems.replace(watched, []);
      });
    }
    this.#pauseMs = PAUSE_MS.first;
    this.#nextLook.reset(this.#pauseMs);
  }

  /** Looks more often for a while, because a container may be about to start. */
  onNewUse(): void {
    const now = this.#options.scope.clock.now();
    // A stream of uses must not put the look off.
    if (now >= this.#earlyUntil) this.#nextLook.reset(EARLY.pauseMs);
    this.#earlyUntil = now + EARLY.forMs;
    this.#pauseMs = PAUSE_MS.first;
  }

  /** Records that the volumes have all commits from which their caches were derived. */
  onDrained({ plan }: LocalTenure): void {
    if (!returnsEarly(plan)) return;
    try {
      for (const volume of plan.volumes) {
        const last = readLastMount(volume);
        if (last !== null) writeLastMount(volume, { ...last, mayBeAhead: false });
      }
    } catch (error) {
      // The next mount then empties the caches.
      this.#options.scope.expect(error, isSystemError);
    }
  }

  async #prepareVolume(volume: MountedVolume, store: LocalStore, isStrict: boolean): Promise<void> {
    const holder = await store.holder.last();
    if (volume.excluded.length === 0) {
      // Other nodes can have other patterns.
      if (holder === 'another') await store.holder.record();
      return;
    }
    const caches = volume.settings.cache;
    const now = { ...store.holder.origin, caches, mayBeAhead: !isStrict && caches.length > 0 };
    const stale = stalenessOf(holder, readLastMount(volume), now);
    if (await emptyCaches(volume, stale.caches))
      this.#options.scope.logger.info?.('Emptied the caches of a volume', { volume: volume.name });
    if (stale.hasMovedOn) this.#markOutdated(volume);
    if (holder !== 'this node') await store.holder.record();
    writeLastMount(volume, now);
  }

  #markOutdated(volume: MountedVolume): void {
    try {
      markOutdated(volume);
    } catch (error) {
      if (!isOutOfRoom(error)) throw error;
      const text = 'The excluded files of a volume may be outdated. The full disk cannot note that';
      this.#options.scope.logger.warn?.(text, { volume: volume.name, path: volume.local });
    }
  }

  async #delete(heap: string): Promise<void> {
    const { scope } = this.#options;
    if (this.#deleting.has(heap)) return;
    this.#deleting.add(heap);
    try {
      await this.#deletions.run(() => deleteGently(Buffer.from(heap), scope.signal));
    } catch (error) {
      if (!isSystemError(error)) throw error;
      const text = 'Cannot delete the files of an emptied cache. Delete the folder';
      scope.logger.warn?.(text, { path: heap, reason: messageOf(error) });
    } finally {
      this.#deleting.delete(heap);
    }
  }

  async #lookAndRest(): Promise<void> {
    const { scope } = this.#options;
    if (this.#watched.size === 0) return;
    const beganAt = scope.clock.now();
    const hasNews = await this.#look().catch(scope.tolerate());
    const now = scope.clock.now();
    const restMs =
      now < this.#earlyUntil
        ? Math.max(EARLY.pauseMs, EARLY.restFactor * (now - beganAt))
        : Math.max(PAUSE_MS.usual, REST_FACTOR * (now - beganAt));
    this.#pauseMs = Math.min(2 * this.#pauseMs, restMs, PAUSE_MS.max);
    this.#nextLook.set(hasNews === true ? Math.min(PAUSE_MS.first, this.#pauseMs) : this.#pauseMs);
  }

  /** Resolves with whether a bypass waits for its second sighting. */
  async #look(): Promise<boolean> {
    const { scope } = this.#options;
    const all = [...this.#watched];
    const marks = all.map(({ mark }) => mark);
    const found = await inspectProcesses('findBypasses', marks);
    const lasting = found.filter((one) => this.#sighted.has(keyOf(one)));
    this.#sighted = new Set(found.map(keyOf));
    const declared = all.map((one) => {
      const { name, excluded } = one.volume;
      return [name, { excluded, accepted: acceptedOf(one) }] as const;
    });
    const bypasses = reportsOfBypasses(lasting, new Map(declared));
    for (const one of all) {
      if (!this.#watched.has(one)) continue;
      const search = one.outdated.find(acceptedOf(one));
      const outdated = await search.catch(scope.tolerate(isSystemError));
      if (outdated !== null) one.outdatedReports = outdated;
      const own = must(bypasses.get(one.volume.name), () => `${one.volume.name} was not judged`);
      if (!this.#watched.has(one)) continue;
      const reports = [...own, ...one.outdatedReports].map(unprotectedProblem);
      problemsOf(scope.logger).replace(one, [...reports, ...unexcludedProblems(one.volume)]);
    }
    return lasting.length < found.length;
  }
}

/** An attached volume's list can change while it is mounted. */
function acceptedOf({ store, volume }: WatchedVolume): readonly string[] {
  return completeSettings(store.attached ?? volume.settings).acceptLocal;
}

function storeOf({ stores }: LocalTenure, volume: MountedVolume): LocalStore {
  const store = stores.find(({ name }) => name === volume.name);
  return must(store, () => `The volume ${volume.name} has no store`);
}
