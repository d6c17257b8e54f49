/**
 * A restore never takes the archive of a living owner. The only proof of life is a log object that
 * the restore lacks (`owner.ts`), and an idle owner uploads none. So a restored cluster first puts
 * a *notice* with the number of the newest log object, and waits. The owner looks for the notice,
 * and answers with the next log object, which may be empty.
 *
 * An owner that cannot answer in that time counts as lost; see `takeover-watch.ts`.
 */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { Parts } from '../control/parts.ts';
import { type Access, EncryptedStore } from './encrypted-store.ts';
import type { LogWriter } from './log-writer.ts';
import { lastWritten } from './manifest.ts';
import { type Claimant, originOf } from './owner.ts';
import type { Reader } from './reader.ts';
import { openArchive } from './restore.ts';
import { type ArchiveStore, withDeadlines } from './store.ts';

/** The two sides of a notice must agree on these, so they are no options. */
export interface NoticeTimes {
  /** The pause between two looks of the owner. Each is one small request. */
  readonly lookMs: number;
  /** How long the owner has for its answer. */
  readonly waitMs: number;
}

/** Where and how often an owner looks. */
export interface NoticeAccess {
  readonly store: ArchiveStore;
  readonly notice: NoticeTimes;
}

/** The wait leaves room for one look that fails, or for an election. */
export const NOTICE_TIMES: NoticeTimes = { lookMs: 5000, waitMs: 15_000 };

const FOLDER = 'probe';
const NOTICE = `${FOLDER}/takeover`;

/** The side of a restored cluster. It outlasts the attempts of a node to become the writer. */
export class TakeoverNotice {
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

  /** Notes what an attempt has read of the archive at `url`. */
  onRead({ manifest }: Reader, claimant: Claimant, url: string): void {
    const { cluster: owner } = manifest;
    const isLiving = owner !== null && originOf(manifest, claimant) === 'written since';
    this.#living = isLiving ? { owner, url } : null;
  }

  /** Whether a reading that has begun at `readAt` would show the answer of a living owner. */
  hasExpired(readAt: number): boolean {
    return this.endsAt !== null && readAt >= this.endsAt;
  }

  /** Puts the notice, and waits until the archive should be read again. */
  async give({ clock, logger, scope }: Parts, reader: Reader): Promise<void> {
    const { lookMs, waitMs } = this.#times;
    // Each time, because the notice of another restore may have replaced it.
    await putNotice(reader);
    if (this.endsAt === null)
      logger.info?.('The archive is taken over unless its owner answers', { waitMs });
    this.endsAt ??= clock.now() + waitMs;
    await scope.sleep(Math.max(0, Math.min(lookMs, this.endsAt - clock.now())));
  }
}

/** The side of the owner. It looks for a notice until `scope` stops. */
export class NoticeWatch {
  readonly #log: LogWriter;
  /** The log object that the last notice has named. */
  #noticed: number | null = null;

  constructor(scope: Scope, log: LogWriter, options: NoticeAccess) {
    this.#log = log;
    scope.spawn(this.#run(scope, withDeadlines(options.store, scope.clock), options.notice.lookMs));
  }

  /** Whether the writer must add a log object, even if nothing has changed. */
  get isAnswerDue(): boolean {
    return this.#noticed === this.#log.manifest.number;
  }

  async #run(scope: Scope, store: ArchiveStore, lookMs: number): Promise<void> {
    for (await scope.sleep(lookMs); !scope.isStopped; await scope.sleep(lookMs)) {
      if (this.isAnswerDue) continue;
      // The checks of the writer report a store that fails.
      this.#noticed = await readNotice(store).catch(scope.tolerate('disk'));
      if (this.isAnswerDue)
        scope.logger.warn?.('Another cluster asks for the archive, and this one keeps it');
    }
  }
}

/**
 * Asks an archive whether its owner runs, for a command. That needs the right to upload, and takes
 * `waitMs` if the owner is lost. @throws {QuorliteError} if the store fails
 */
export async function isOwnerAlive(
  access: Access,
  clock: Clock,
  { lookMs, waitMs }: NoticeTimes = NOTICE_TIMES,
): Promise<boolean> {
  const first = await openArchive(access);
  await putNotice(first);
  for (let waitedMs = 0; waitedMs < waitMs; waitedMs += lookMs) {
    await sleep(clock, lookMs);
    const { manifest } = await openArchive(access);
    if (lastWritten(manifest) > lastWritten(first.manifest)) return true;
  }
  return false;
}

function putNotice({ store, newest }: Reader): Promise<void> {
  return store.put(NOTICE, encodeText(`${newest}\n`));
}

/** Returns the number in the notice, or null if there is none. */
async function readNotice(given: ArchiveStore): Promise<number | null> {
  const store = new EncryptedStore(given, null);
  // A network drive remembers for a minute that a name is missing, unless its folder is listed.
  if (given.place.startsWith('file:')) for await (const _ of store.list(FOLDER));
  const bytes = await store.get(NOTICE, { offset: 0, bytes: 32 }).catch(nullIf('corrupt'));
  return bytes === null ? null : Number.parseInt(decodeText(bytes), 10);
}
