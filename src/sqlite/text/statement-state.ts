/**
 * The state machine of sqlite3_complete() (complete.c), which decides whether a semicolon ends a
 * statement. Only CREATE TRIGGER contains inner semicolons. A trigger ends at an END that stands
 * between two semicolons. The END of a CASE expression never follows a semicolon.
 *
 * White space and comments never change the state, so they are not inputs.
 */

/** The tokens that the state machine distinguishes. All other tokens are `other`. */
export type Signal = 'semicolon' | 'other' | 'explain' | 'create' | 'temp' | 'trigger' | 'end';

/**
 * The scanner's position within a statement:
 * - `start`: before the first token.
 * - `normal`: in a statement that ends at the next semicolon.
 * - `explain`, `create`: after that keyword, when the statement may still be CREATE TRIGGER.
 * - `trigger`: inside CREATE TRIGGER.
 * - `semicolon`: inside CREATE TRIGGER, just after a semicolon.
 * - `end`: inside CREATE TRIGGER, just after `; END`.
 */
export type StatementState =
  | 'start'
  | 'normal'
  | 'explain'
  | 'create'
  | 'trigger'
  | 'semicolon'
  | 'end';

/** Returns the state after the token `signal`. A result of `start` means the statement ended. */
export function nextState(state: StatementState, signal: Signal): StatementState {
  switch (state) {
    case 'start':
      if (signal === 'semicolon') return 'start';
      return signal === 'explain' || signal === 'create' ? signal : 'normal';
    case 'normal':
      return signal === 'semicolon' ? 'start' : 'normal';
    case 'explain':
      if (signal === 'semicolon') return 'start';
      // QUERY PLAN may appear between EXPLAIN and CREATE.
      if (signal === 'other') return 'explain';
      return signal === 'create' ? 'create' : 'normal';
    case 'create':
      if (signal === 'semicolon') return 'start';
      if (signal === 'temp') return 'create';
      return signal === 'trigger' ? 'trigger' : 'normal';
    case 'trigger':
      return signal === 'semicolon' ? 'semicolon' : 'trigger';
    case 'semicolon':
      if (signal === 'semicolon') return 'semicolon';
      return signal === 'end' ? 'end' : 'trigger';
    case 'end':
      return signal === 'semicolon' ? 'start' : 'trigger';
  }
}

/** Whether a keyword can change `state`. If not, the caller can skip looking for keywords. */
export function needsKeywords(state: StatementState): boolean {
  return state !== 'normal' && state !== 'trigger';
}

/** The length of TEMPORARY, the longest keyword that the state machine recognizes. */
export const SIGNAL_LENGTH_MAX = 9;

/** Classifies an unquoted word, ignoring case. */
export function signalOfWord(word: string): Signal {
  if (word.length > SIGNAL_LENGTH_MAX) return 'other';
  switch (word.toLowerCase()) {
    case 'explain':
      return 'explain';
    case 'create':
      return 'create';
    case 'temp':
    case 'temporary':
      return 'temp';
    case 'trigger':
      return 'trigger';
    case 'end':
      return 'end';
    default:
      return 'other';
  }
}
