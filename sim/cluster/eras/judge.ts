import type { Answer } from '../cluster.ts';
import type { Invariant } from '../world.ts';
import type { Mark, Model, Promised } from './model.ts';
import type { Setting } from './setting.ts';

/** The refusals that say nothing about the past, but only that the cluster is not well. */
const PASSING = /^(down|no-leader|timeout|moved|unavailable|not-ready|stopping|superseded)$/;

/** A request for a past state. */
export interface Question {
  /** The name under which the run counts it. */
  readonly kind: string;
  readonly what: string;
  readonly invariant: Invariant;
  readonly promised: Promised;
  /** Its moment, if that is a time. */
  readonly mark: Mark | null;
  readonly beganMs: number;
}

/** Compares an answer with what was promised, and counts how it was judged. */
export function judge(
  setting: Setting,
  model: Model,
  question: Question,
  answer: Answer<readonly number[]>,
): void {
  const { world } = setting.cluster;
  const verdict = verdictOf(setting, model, question, answer);
  world.count(`${question.kind}: ${verdict ?? 'WRONG'}`);
  if (verdict !== null) return;
  const { rows } = question.promised;
  const got = answer.kind === 'done' ? `[${answer.value.join()}]` : JSON.stringify(answer);
  const wanted = rows === null ? 'a refusal' : `[${rows.join()}]`;
  world.violate(question.invariant, `${question.what} gave ${got} instead of ${wanted}`);
}

/** Whether a request failed because of a fault, and may succeed later. */
export function isPassing(answer: Answer<unknown>): boolean {
  if (answer.kind !== 'refused') return answer.kind === 'unknown';
  return PASSING.test(answer.code) || answer.message.includes('does not answer');
}

/** Returns why an answer is right, or null if it is wrong. */
function verdictOf(
  setting: Setting,
  model: Model,
  { promised, mark, beganMs }: Question,
  answer: Answer<readonly number[]>,
): string | null {
  const { rows, excuse, mayBeEarlier } = promised;
  if (answer.kind === 'done') {
    if (answer.value.join() === rows?.join()) return 'right rows';
    return mayBeEarlier && model.hasSeen(answer.value) ? 'earlier rows, since lost' : null;
  }
  if (isPassing(answer) || answer.kind === 'unknown')
    return setting.isCalmSince(beganMs) ? null : 'no answer under faults';
  if (mark !== null && answer.message.includes('clock'))
    return setting.isDoubtful(mark) ? 'refused for the clock' : null;
  if (mayBeEarlier && answer.message.includes('in the future')) return 'refused as lost';
  if (answer.code !== 'not-kept' && answer.code !== 'unknown-database') return null;
  if (rows === null) return 'rightly refused';
  return excuse === null ? null : `refused as ${excuse}`;
}
