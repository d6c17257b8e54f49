/**
 * Works out what a request would do if its current statement failed. A refusal must not cut a
 * table rebuild in two: the old rows must still exist, and no later statement may remove them.
 */

import type { Statement } from '../request/command.ts';
import { mayEnd, onlyControl } from '../text/control.ts';
import { splitScript } from '../text/splitter.ts';
import { Outcomes, type Unsuccessful } from './outcomes.ts';
import type { ConnectionWork, Place } from './work.ts';

/** Where a request stands. */
export interface RequestPosition {
  readonly place: Place;
  /** Where the open transaction began. Without one, it is `place`. */
  readonly begun: Place;
  readonly isOpen: boolean;
  readonly unsuccessful: Unsuccessful;
}

/** The consequences of an error. */
export interface AfterError {
  /** Whether the request may have removed rows, and the error would not undo that. */
  readonly keepsRemoval: boolean;
  /** The statements that fail together with this one. Empty if a later write would run. */
  readonly stopped: readonly string[];
}

/** What must be assumed of statements that are not at hand. */
export const UNKNOWN_AFTER_ERROR: AfterError = { keepsRemoval: true, stopped: [] };

const MAY_REMOVE = /^(?:alter|delete|drop|replace|update|with)\b/i;
const CHANGES_NO_ROW = /^(?:explain|pragma|select)\b/i;

/** Returns the consequences of an error at `position`. */
export function afterError(work: ConnectionWork, position: RequestPosition): AfterError {
  const { place, begun, unsuccessful } = position;
  const { statements } = work;
  const own = { sql: (statements[place.text] as Statement).sql.slice(place.from) };
  const later = statements.slice(place.text + 1);
  if (work.transaction) return { keepsRemoval: false, stopped: [own, ...later].flatMap(partsOf) };
  const { isUndone, goesOn } = followError(work, position);
  const kept = ranBefore(statements, isUndone ? begun : place, unsuccessful);
  const keepsRemoval = kept.some((sql) => MAY_REMOVE.test(sql));
  if (goesOn) return { keepsRemoval, stopped: [] };
  // A client may send the skipped texts outside the transaction again, as the shell does.
  const count = isUndone ? [own, ...later].findIndex(mayEnd) : 0;
  return { keepsRemoval, stopped: [own, ...later].slice(0, count + 1).flatMap(partsOf) };
}

/** Follows the conditions of the later texts, up to the first that may write or commit. */
function followError(
  { statements, mayStayOpen = false }: ConnectionWork,
  { place, begun, isOpen, unsuccessful }: RequestPosition,
): { readonly isUndone: boolean; readonly goesOn: boolean } {
  const outcomes = new Outcomes([...unsuccessful, [place.text, 'error']]);
  // An error rolls back a transaction that began in the same text.
  let isUndone = isOpen && begun.text === place.text;
  for (let next = place.text + 1; next < statements.length; next++) {
    const statement = statements[next] as Statement;
    const { condition } = statement;
    const now = { next, isAutocommit: !isOpen || isUndone };
    if (condition !== undefined && !outcomes.meet(condition, now)) outcomes.note(next, 'skipped');
    else if (onlyControl(statement) === 'rollback') isUndone = isOpen;
    else if (!partsOf(statement).every((sql) => CHANGES_NO_ROW.test(sql)))
      return { isUndone, goesOn: true };
  }
  const staysOpen = isOpen && !isUndone && mayStayOpen;
  return { isUndone: isOpen && !staysOpen, goesOn: staysOpen };
}

/** Returns the statements before `end` that may have succeeded. */
function ranBefore(
  statements: readonly Statement[],
  end: Place,
  unsuccessful: Unsuccessful,
): string[] {
  const failed = new Map(unsuccessful);
  return statements.slice(0, end.text + 1).flatMap(({ sql }, at) => {
    if (at === end.text) return partsOf({ sql: sql.slice(0, end.from) });
    return partsOf({ sql }).slice(0, failed.has(at) ? -1 : undefined);
  });
}

function partsOf({ sql }: { readonly sql: string }): string[] {
  return splitScript(sql).map(({ text }) => text);
}
