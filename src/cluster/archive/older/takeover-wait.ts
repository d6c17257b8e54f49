/**
 * A branch begins by giving the root a format that release 0.8 refuses. That would stop the uploads
 * of a cluster of that release which still runs. So if the root has an earlier format, a restored
 * cluster first puts a notice, and waits. If the root grows, the restored cluster has no archive.
 */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import type { Parts } from '../../control/parts.ts';
import { type NoticeTimes, putNotice } from '../branches/notice.ts';
import { ARCHIVE_FORMAT } from '../keys.ts';
import { lastWritten } from '../manifest.ts';
import type { Reader } from '../reader.ts';
import type { ArchiveStore } from '../store.ts';

/** The root from which a cluster was restored. */
export interface RestoredRoot {
  readonly store: ArchiveStore;
  readonly reader: Reader;
  /** When its reading has begun, on the monotonic clock. */
  readonly readAt: number;
  /** Its newest log object at the time of the restore. */
  readonly restoredThrough: number;
}

/** The wait of a restored cluster. It outlasts the attempts of a node to become the writer. */
export class TakeoverWait {
  /** When the wait ends, on the monotonic clock. Null until this node has put a notice. */
  endsAt: number | null = null;
  readonly #times: NoticeTimes;
  /** The owner that has written since the restore, and its archive. */
  #living: { readonly owner: string; readonly url: string } | null = null;

  constructor(times: NoticeTimes) {
    this.#times = times;
  }

  /** Lists a living owner as a problem while this node leads. */
  report({ node, logger, scope }: Parts): void {
    const problems = (): ProblemReport[] => {
      if (this.#living === null || !node.isLeader) return [];
      const { owner, url } = this.#living;
      const message = `The cluster ${owner}, from which this one was restored, keeps ${url}`;
      return [{ kind: 'archive-in-use', message }];
    };
    scope.onStop(problemsOf(logger).watch(problems));
  }

  /**
   * Resolves with true if a branch may begin, and with false when the archive should be read again.
   *
   * @throws {QuorliteError} `wrong-cluster` if the owner runs; `disk`
   */
  async isOver(parts: Parts, root: RestoredRoot | null): Promise<boolean> {
    this.#living = null;
    if (root === null || root.reader.store.keys.format >= ARCHIVE_FORMAT.branches) return true;
    const { store, reader, readAt, restoredThrough } = root;
    const owner = String(reader.manifest.cluster);
    if (lastWritten(reader.manifest) > restoredThrough) {
      this.#living = { owner, url: store.place };
      const text = `the cluster ${owner}, from which this one was restored, still writes to it`;
      throw new QuorliteError('wrong-cluster', `${text}. Give this cluster a URL of its own`);
    }
    if (this.endsAt !== null && readAt >= this.endsAt) return true;
    await this.#giveNotice(parts, root);
    return false;
  }

  async #giveNotice(
    { clock, logger, scope }: Parts,
    { store, reader }: RestoredRoot,
  ): Promise<void> {
    const { lookMs, waitMs } = this.#times;
    // Each time, because the notice of another restore may have replaced it.
    await putNotice(store, { number: reader.newest, branch: null });
    if (this.endsAt === null)
      logger.info?.('The archive is taken over unless its owner answers', { waitMs });
    this.endsAt ??= clock.now() + waitMs;
    await scope.sleep(Math.max(0, Math.min(lookMs, this.endsAt - clock.now())));
  }
}
