import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { SnapshotAnswer } from './snapshot-wire.ts';

/** Gets the answer to a chunk. */
export type AnswerPiece = (answer: SnapshotAnswer) => void;

/** What follows a fetch. Either one must answer in the end. */
export interface AfterFetch {
  readonly install: (answer: AnswerPiece) => void;
  readonly refuse: (cause: unknown, answer: AnswerPiece) => void;
}

/** The sender's last chunk waits this long. The sender then asks again and again. */
const ANSWER_MS = 2000;

/** Keeps the sender of a snapshot waiting while its blobs arrive, which can take hours. */
export class EntryBlobFetch {
  readonly #scope: Scope;
  /** What the next chunk gets, because the last one was answered before the end. */
  #pending: SnapshotAnswer | null = null;

  constructor(scope: Scope) {
    this.#scope = scope;
  }

  /** Returns the answer for a chunk that arrives now, or null if it is to be handled as usual. */
  takeAnswer(): SnapshotAnswer | null {
    const pending = this.#pending;
    if (pending?.kind === 'refused') this.#pending = null;
    return pending;
  }

  /** Calls `answer` once. What `fetching` keeps is released after the installation. */
  async run(fetching: Promise<Disposable>, after: AfterFetch, answer: AnswerPiece): Promise<void> {
    using scope = this.#scope.child();
    const timer = scope.after(ANSWER_MS, () => {
      this.#pending = { kind: 'fetching' };
      answer(this.#pending);
    });
    const [fetched] = await Promise.allSettled([fetching]);
    using _kept = fetched.status === 'fulfilled' ? fetched.value : null;
    timer.cancel();
    if (scope.isStopped) return;
    if (fetched.status === 'rejected') scope.expect(fetched.reason, isOperational);
    await new Promise<void>((resolve) => {
      const end: AnswerPiece = (outcome) => {
        if (this.#pending === null) answer(outcome);
        else this.#pending = outcome.kind === 'refused' ? outcome : null;
        resolve();
      };
      scope.onStop(resolve);
      if (fetched.status === 'fulfilled') after.install(end);
      else after.refuse(fetched.reason, end);
    });
  }
}
