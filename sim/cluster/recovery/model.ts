/**
 * The promise of docs/guide/recovery.md:
 *
 * - Each database and volume continues from a state that it once had.
 * - That state is no older than the last one that the survivor or the archive had whole.
 * - A new volume of which the survivor has only a part is left out, and `status` says so.
 * - `status` reports no loss of a subject of which the survivor had every change.
 * - `status` also names volumes that were restored together, and no longer are.
 * - Afterwards, a restore or an undo is refused, or gives a state that the volume once had.
 */

import { must } from '../../../src/base/pure/assert.ts';
import type { Folder } from '../../volume/folder.ts';
import { viewOf } from '../../volume/view.ts';

/** The files of a volume, the rows of a database, or null if there is none. */
export type SubjectState = Folder | readonly number[] | null;

/** What a client finds of a volume that a recovery has left out. */
export const LEFT_OUT = 'a refusal to mount';

/** What a recovered cluster has. A text says why a state cannot be read. */
export interface RecoveredStates {
  readonly states: ReadonlyMap<string, SubjectState | string>;
  readonly reports: readonly string[];
}

/** The states of one database or volume since the last recovery. */
interface SubjectPast {
  readonly states: SubjectState[];
  /** The places in `states` of the present state, and of the oldest one that may be recovered. */
  present: number;
  safe: number;
}

/** Knows the states of each *subject*, which is a database or a volume. */
export class RecoveryModel {
  readonly #pasts = new Map<string, SubjectPast>();
  /** For each restore, the place of the first state that it has given each of its volumes. */
  readonly #restores: ReadonlyMap<string, number>[] = [];
  /** All states, also those from before earlier recoveries. */
  readonly #ever: (readonly [subject: string, state: SubjectState])[] = [];
  /** The subjects of which the survivor has every change. */
  readonly #current = new Set<string>();

  constructor(subjects: readonly string[]) {
    for (const subject of subjects) this.reset(subject, null);
  }

  stateOf(subject: string): SubjectState {
    const { states, present } = this.#pastOf(subject);
    return states[present] ?? null;
  }

  /** A subject begins anew with this state. */
  reset(subject: string, state: SubjectState): void {
    this.#ever.push([subject, state]);
    this.#current.delete(subject);
    this.#pasts.set(subject, { states: [state], present: 0, safe: 0 });
  }

  /** An operation has begun that leads to these states. */
  onBegun(states: ReadonlyMap<string, SubjectState>): void {
    this.#ever.push(...states);
    for (const subject of states.keys()) this.#current.delete(subject);
    const places = new Map<string, number>();
    for (const [subject, state] of states)
      places.set(subject, this.#pastOf(subject).states.push(state) - 1);
    if (places.size > 1) this.#restores.push(places);
  }

  /** The last operation on a subject has succeeded. */
  onDone(subject: string): void {
    const past = this.#pastOf(subject);
    past.present = past.states.length - 1;
  }

  /** The survivor or the archive has the present state whole. */
  onSafe(subject: string): void {
    const past = this.#pastOf(subject);
    past.safe = past.present;
  }

  /** The survivor has the present state whole. */
  onCaughtUp(subject: string): void {
    const { states, present } = this.#pastOf(subject);
    this.onSafe(subject);
    if (present === states.length - 1) this.#current.add(subject);
  }

  /** An operation may change a subject without giving it another state. */
  onTouched(subject: string): void {
    this.#current.delete(subject);
  }

  hasHad(subject: string, found: SubjectState | string): boolean {
    return this.#ever.some((one) => one[0] === subject && textOf(one[1]) === textOf(found));
  }

  /** Yields the broken promises. */
  *judge({ states, reports }: RecoveredStates): Generator<string> {
    // Without proof that the archive is behind, the operator is asked, and both pasts are kept.
    const losses = reports.filter((text) => !text.includes('and has the data of the node'));
    const about = (subject: string): string =>
      losses.filter((it) => it.split(' ')[2]?.startsWith(subject)).join();
    const placesOf = new Map<string, number[]>();
    for (const [subject, found] of states) {
      const { states: all, safe } = this.#pastOf(subject);
      const text = textOf(found === LEFT_OUT && about(subject) !== '' ? null : found);
      const places = all.flatMap((state, at) => (textOf(state) === text ? at : []));
      placesOf.set(subject, places);
      if (this.#current.has(subject) && about(subject) !== '')
        yield `${subject} was current on the survivor, which reports: ${about(subject)}`;
      if (places.some((at) => at >= safe)) continue;
      const kind = places.length > 0 ? `its state ${places.at(-1)}` : 'a state that it never had';
      yield (
        `${subject} has ${kind}, and ${safe} of ${all.length} was safe. ` +
        `Reported: ${about(subject)}. Found: ${textOf(found)}`
      );
    }
    for (const restore of this.#restores.splice(0)) {
      const [before] = [...restore].filter(([one, at]) =>
        placesOf.get(one)?.every((it) => it < at),
      );
      const isKept = [...restore].some(([one, at]) => (placesOf.get(one)?.[0] ?? -1) >= at);
      if (before !== undefined && isKept && !/restore|only a part/.test(about(before[0])))
        yield `only ${before[0]} is from before a restore, and nothing says so`;
    }
  }

  #pastOf(subject: string): SubjectPast {
    return must(this.#pasts.get(subject), () => `The model lacks ${subject}`);
  }
}

/** Returns a text that is equal for equal states. */
export function textOf(state: SubjectState | string): string {
  if (state === null || typeof state === 'string') return state ?? 'nothing';
  return 'names' in state ? viewOf(state).join('; ') : `rows ${state.join()}`;
}
