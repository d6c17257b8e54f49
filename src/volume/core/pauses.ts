/**
 * Lets other calls run during one that has much work on a database, such as a large commit.
 *
 * - A call pauses only while the outbox is empty, so no other call sends a part of its changes.
 * - No other call changes that database, its WAL, its journal or their names meanwhile. Such a
 *   call waits for its turn before it has looked at anything. Reads never wait.
 */

import { assert } from '../../base/pure/assert.ts';
import type { Inode, Slot } from './inode.ts';
import { NO_STEPS } from './no-steps.ts';
import type { Outbox } from './outbox.ts';
import { ask, type Pause, type Question, type Steps } from './protocol.ts';
import { companionOf } from './sqlite-format.ts';

/** A SQLite file whose pages are a database. */
export interface PausingDatabase {
  readonly inode: Inode;
  readonly superJournal: string | null;
}

/** The calls of one volume that have paused. */
export class Pauses {
  readonly #outbox: Outbox;
  readonly #saveCall: () => () => void;
  /** The file of each paused call, by its database. */
  readonly #paused = new Map<PausingDatabase, Inode>();
  /** Set if the current call is on one file, and concerns only that file's database. */
  #allowed: { readonly database: PausingDatabase; readonly file: Inode } | null = null;

  /** `saveCall` returns a function that makes the current call the current one again. */
  constructor(outbox: Outbox, saveCall: () => () => void) {
    this.#outbox = outbox;
    this.#saveCall = saveCall;
  }

  beginCall(): void {
    this.#allowed = null;
  }

  /** Lets other calls run in the pauses of this call on `file`. */
  allow(database: PausingDatabase, file: Inode): void {
    this.checkTurn(database);
    this.#allowed = { database, file };
  }

  /** Asserts that no paused call is working on the database. */
  checkTurn(database: PausingDatabase): void {
    assert(!this.#paused.has(database), () => `${database.inode.path} has changed in a pause`);
  }

  /** See `Pause`. */
  *pause(database: PausingDatabase, until: Pick<Pause, 'token' | 'awaits'>): Steps {
    const allowed = this.#allowed;
    if (allowed?.database !== database || !this.#outbox.isEmpty)
      return void (yield* ask({ kind: 'pause', ...until, ino: null }));
    this.#paused.set(database, allowed.file);
    yield* this.#giveWay({ kind: 'pause', ...until, ino: allowed.file.ino });
    this.#paused.delete(database);
  }

  /** Call it first in a call that changes the content of these files, or these names. */
  awaitTurn(...subjects: readonly (Inode | Slot)[]): Steps {
    return this.#paused.size === 0 ? NO_STEPS : this.#awaitTurn(subjects);
  }

  *#awaitTurn(subjects: readonly (Inode | Slot)[]): Steps {
    while (this.#paused.size > 0) {
      const found = [...this.#paused].find(([database]) =>
        subjects.some((one) => concerns(one, database)),
      );
      const file = found?.[1];
      if (file === undefined) return;
      yield* this.#outbox.flush();
      yield* this.#giveWay({ kind: 'turn', ino: file.ino });
    }
  }

  *#giveWay(question: Question): Steps {
    const allowed = this.#allowed;
    const { hasChanges, hasCommit } = this.#outbox;
    const restoreCall = this.#saveCall();
    yield* ask(question);
    restoreCall();
    this.#outbox.hasChanges = hasChanges;
    this.#outbox.hasCommit = hasCommit;
    this.#allowed = allowed;
  }
}

function concerns(subject: Inode | Slot, database: PausingDatabase): boolean {
  if ('ino' in subject)
    return (
      subject === database.inode || (subject.slot !== null && concerns(subject.slot, database))
    );
  const { parent, name } = subject;
  if (parent.entries?.get(name) === database.inode || name === database.superJournal) return true;
  const companion = companionOf(name);
  if (companion === null || companion.role === 'shm') return false;
  return parent.entries?.get(companion.main) === database.inode;
}
