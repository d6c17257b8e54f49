/**
 * A new branch leaves a *notice* in the branches that it follows or closes: the number of their
 * newest log object, and its own id.
 *
 * - A writer that still runs looks for the notice, and answers with the next log object, which may
 *   be empty. That opens its branch again.
 * - A reader learns of the new branch, even if the store has lost it or does not list it.
 */

import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { nullIf } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { EncryptedStore } from '../encrypted-store.ts';
import type { LogWriter } from '../log-writer.ts';
import { type ArchiveStore, withDeadlines } from '../store.ts';
import { isFolderId } from './folders.ts';
import type { BranchId } from './records.ts';

/** The two sides of a notice must agree on these, so they are no options. */
export interface NoticeTimes {
  /** The pause between two looks of a writer. Each is one small request. */
  readonly lookMs: number;
  /** How long a writer has for its answer. */
  readonly waitMs: number;
}

/** The content of a notice. Release 0.8 names no branch. */
export interface Notice {
  readonly number: number;
  readonly branch: BranchId | null;
}

/** The wait leaves room for one look that fails, or for an election. */
export const NOTICE_TIMES: NoticeTimes = { lookMs: 5000, waitMs: 15_000 };

const FOLDER = 'probe';
const NOTICE = `${FOLDER}/takeover`;
const NOTICE_RANGE = { offset: 0, bytes: 32 };

/** Looks for a notice in a writer's branch until `scope` stops. */
export class NoticeWatch {
  readonly #log: LogWriter;
  /** The log object that the last notice has named. */
  #noticed: number | null = null;

  /** `store` is that of the branch. */
  constructor(
    scope: Scope,
    log: LogWriter,
    { store, lookMs }: { store: ArchiveStore; lookMs: number },
  ) {
    this.#log = log;
    scope.spawn(this.#run(scope, withDeadlines(store, scope.clock), lookMs));
  }

  /** Whether the writer must add a log object, even if nothing has changed. */
  get isAnswerDue(): boolean {
    return this.#noticed === this.#log.manifest.number;
  }

  async #run(scope: Scope, store: ArchiveStore, lookMs: number): Promise<void> {
    for (await scope.sleep(lookMs); !scope.isStopped; await scope.sleep(lookMs)) {
      if (this.isAnswerDue) continue;
      // The checks of the writer report a store that fails.
      this.#noticed = (await lookForNotice(store).catch(scope.tolerate('disk')))?.number ?? null;
      if (this.isAnswerDue)
        scope.logger.warn?.('Another cluster asks for the archive, and this one keeps it');
    }
  }
}

/** Puts a notice into a branch. @throws {QuorliteError} `disk` */
export function putNotice(store: ArchiveStore, { number, branch }: Notice): Promise<void> {
  const text = branch === null ? `${number}\n` : `${number}\n${branch}\n`;
  return new EncryptedStore(store, null).put(NOTICE, encodeText(text));
}

/** Returns the notice in a branch, or null. @throws {QuorliteError} `disk` */
export async function readNotice(store: ArchiveStore): Promise<Notice | null> {
  const plain = new EncryptedStore(store, null);
  const bytes = await plain.get(NOTICE, NOTICE_RANGE).catch(nullIf('corrupt'));
  if (bytes === null) return null;
  const [number = '', branch = ''] = decodeText(bytes).split('\n');
  return { number: Number.parseInt(number, 10), branch: isFolderId(branch) ? branch : null };
}

async function lookForNotice(store: ArchiveStore): Promise<Notice | null> {
  // A network drive remembers for a minute that a name is missing, unless its folder is listed.
  if (store.place.startsWith('file:'))
    for await (const _ of new EncryptedStore(store, null).list(FOLDER));
  return await readNotice(store);
}
