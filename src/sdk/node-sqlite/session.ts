/** Sessions, which record changes, and the changesets that they give. */

import { applyChangeset, ChangeSession } from '../../sqlite/wasm/changesets.ts';
import { releaseWith, type Resource } from '../driver/abandoned.ts';
import type { Link } from '../driver/link.ts';
import { showMethods } from '../driver/values.ts';
import { bytes, callable, type Given, isInt32, option, optionsOf, text } from './arguments.ts';
import { constants } from './constants.ts';
import { illegalConstructor, invalidState } from './errors.ts';
import type { Owner } from './prepared.ts';
import { State } from './state.ts';

/** Any answer that is no code makes SQLite fail with SQLITE_MISUSE. */
const INVALID_ANSWER = -1;

/** See `Session` in types.ts. */
export class Session {
  readonly #owner: Owner;
  readonly #recording: Recording;
  #isReading = false;

  constructor(owner: Owner, given: unknown) {
    if (!((owner as Owner | undefined)?.state instanceof State)) throw illegalConstructor();
    const options = optionsOf(given);
    const table = option(options, 'table', text) || null;
    const schema = option(options, 'db', text) ?? 'main';
    const { link } = owner.state;
    owner.state.requireOpen();
    this.#owner = owner;
    this.#recording = link.call(() => new Recording(link, schema, table));
    releaseWith(this, this.#recording);
  }

  changeset(): Uint8Array {
    return this.#read('changeset');
  }

  patchset(): Uint8Array {
    return this.#read('patchset');
  }

  close(): void {
    const { link } = this.#requireOpen();
    if (this.#isReading) throw invalidState('session is currently in use');
    // The callback may have been reached from the session's own hook.
    if (link.callbacks > 0) throw invalidState('session cannot be closed while in a callback');
    link.call(() => this.#recording.release());
  }

  [Symbol.dispose](): void {
    if (this.#recording.isOpen) this.close();
  }

  #read(format: 'changeset' | 'patchset'): Uint8Array {
    const state = this.#requireOpen();
    state.requireUsable();
    this.#isReading = true;
    try {
      return state.link.run(() => this.#recording.session.read(format));
    } finally {
      this.#isReading = false;
    }
  }

  #requireOpen(): State {
    const { state } = this.#owner;
    state.requireOpen();
    if (!this.#recording.isOpen) throw invalidState('session is not open');
    return state;
  }
}

showMethods(Session.prototype);

/** Takes a changeset and options. Returns false if a conflict has aborted it. */
export function apply(state: State, first: unknown, second: unknown): boolean {
  const changeset = bytes(first, 'changeset');
  const options: Given = optionsOf(second);
  const onConflict = option(options, 'onConflict', callable);
  const filter = option(options, 'filter', callable);
  const { link } = state;
  const abort = constants.SQLITE_CHANGESET_ABORT;
  const answer = (kind: number): number => {
    const given = onConflict === undefined ? abort : onConflict(kind);
    return isInt32(given) ? given : INVALID_ANSWER;
  };
  state.requireOpen();
  link.call(() => link.store.beforeSession());
  return link.run(() =>
    applyChangeset(link.connection.handle, changeset, {
      takesTable: (name) => filter === undefined || link.decide(() => Boolean(filter(name)), false),
      onConflict: (kind) => link.decide(() => answer(kind), abort),
    }),
  );
}

class Recording implements Resource {
  readonly session: ChangeSession;
  readonly #link: Link;

  constructor(link: Link, schema: string, table: string | null) {
    link.store.beforeSession();
    this.session = new ChangeSession({ ...link.connection.handle, schema }, table);
    this.#link = link;
    link.resources.add(this);
  }

  get isOpen(): boolean {
    return this.#link.resources.has(this);
  }

  release(): void {
    this.#link.resources.delete(this);
    this.session.close();
  }
}
