/** A new writer's changes of the catalog's notes. */

import { claimed, type KeysCopy, keysIn, type Notes, readNotes } from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Access } from './encrypted-store.ts';
import { Outdated } from './outdated.ts';

/** Changes the notes, unless a later writer has. */
export class Claim {
  notes: Notes;
  readonly #parts: Parts;
  readonly #isLeading: () => boolean;

  constructor(parts: Parts, notes: Notes, isLeading: () => boolean) {
    this.notes = notes;
    this.#parts = parts;
    this.#isLeading = isLeading;
  }

  async note(change: Notes): Promise<void> {
    const { notes } = this;
    if (Object.entries(change).every(([key, value]) => notes[key as keyof Notes] === value)) return;
    const revision = Number(notes.revision ?? 0);
    const changed = { ...change, revision: String(revision + 1) };
    // Whoever has read the notes of a later writer also knows that it no longer leads.
    const result = this.#isLeading()
      ? await this.#parts.table.change(claimed(changed, revision), STEP_MS)
      : null;
    if (result === null || result.rowsAffected === 0 || !this.#isLeading())
      throw new Outdated('moved', 'another node has become its writer');
    this.notes = { ...notes, ...changed };
  }
}

/** Reads the notes after all changes so far. */
export async function currentNotes({ agent, table }: Parts): Promise<Notes> {
  await agent.catchUp(STEP_MS);
  return readNotes(table);
}

/** Returns the keys with which this cluster last wrote, if that was to the same place. */
export function copyIn(notes: Notes, { store }: Access): KeysCopy | null {
  const copy = keysIn(notes);
  return copy?.place === store.place ? copy : null;
}
