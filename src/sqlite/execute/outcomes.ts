import type { Condition } from '../request/command.ts';

/** SQL texts that failed or were skipped, by their index in the request. */
export type Unsuccessful = readonly (readonly [text: number, outcome: 'error' | 'skipped'])[];

/** The outcomes of a request's SQL texts, used to evaluate the conditions of later ones. */
export class Outcomes {
  /** Null as long as all have succeeded. */
  #unsuccessful: Map<number, 'error' | 'skipped'> | null;

  /** When a request is resumed, `before` lists the SQL texts that failed or were skipped so far. */
  constructor(before: Unsuccessful) {
    this.#unsuccessful = before.length === 0 ? null : new Map(before);
  }

  /** Records that an SQL text failed or was skipped. All others count as successful. */
  note(text: number, outcome: 'error' | 'skipped'): void {
    this.#unsuccessful ??= new Map();
    this.#unsuccessful.set(text, outcome);
  }

  /** Returns the failed and skipped SQL texts whose index in the request is less than `text`. */
  before(text: number): Unsuccessful {
    return [...(this.#unsuccessful ?? [])].filter(([at]) => at < text);
  }

  /** Evaluates `condition` just before the SQL text at index `next` runs. */
  meet(
    condition: Condition,
    now: { readonly next: number; readonly isAutocommit: boolean },
  ): boolean {
    switch (condition.kind) {
      case 'ok':
        return condition.step < now.next && this.#unsuccessful?.has(condition.step) !== true;
      case 'error':
        return this.#unsuccessful?.get(condition.step) === 'error';
      case 'not':
        return !this.meet(condition.condition, now);
      case 'and':
        return condition.conditions.every((part) => this.meet(part, now));
      case 'or':
        return condition.conditions.some((part) => this.meet(part, now));
      case 'autocommit':
        return now.isAutocommit;
    }
  }
}
