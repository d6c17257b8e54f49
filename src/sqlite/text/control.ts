/** Recognizes the statements that begin and end transactions and savepoints. */

import { foldName } from '../../base/pure/text.ts';
import type { Condition, Statement } from '../request/command.ts';
import { namesIn, tokensIn, unquote } from './names.ts';
import { splitScript } from './splitter.ts';

/** A statement that controls a transaction. The name of a savepoint is folded to lower case. */
export type Control =
  | { readonly kind: 'begin' | 'commit' | 'rollback' }
  | { readonly kind: 'savepoint' | 'release' | 'rollback-to'; readonly savepoint: string };

/**
 * What must end before a transaction does: its savepoints, outermost first, or only null if BEGIN
 * has begun it. Empty if no transaction is open.
 */
export type Levels = readonly (string | null)[];

/** The levels outside a transaction. */
export const NO_LEVELS: Levels = [];

/** The levels of a transaction that only COMMIT or ROLLBACK ends. */
export const BEGUN: Levels = [null];

/** Most texts have none of these words, and need not be split. */
const MAY_CONTROL = /begin|commit|end|rollback|savepoint|release/i;

/** The start of a statement that is such a word, or that may hide one, as a comment does. */
const CONTROL_START = new RegExp(String.raw`\s*(?:[^a-z\s]|${MAY_CONTROL.source})`, 'iy');

/** Clients repeat their texts, so this many of them, up to this length, are classified once. */
const CLASSIFIED_MAX = 500;
const CLASSIFIED_LENGTH_MAX = 1000;
const classified = new Map<string, readonly (Control | null)[]>();

/** Classifies each statement of `sql` by its first words. Returns no item if all would be null. */
export function controlsIn(sql: string): readonly (Control | null)[] {
  if (!hasControlStart(sql) || !MAY_CONTROL.test(sql)) return [];
  const known = classified.get(sql);
  if (known !== undefined) return known;
  const controls = splitScript(sql).map(({ text }) => controlOf(text));
  if (classified.size === CLASSIFIED_MAX) classified.clear();
  if (sql.length <= CLASSIFIED_LENGTH_MAX) classified.set(sql, controls);
  return controls;
}

/** Classifies one statement by its first words. */
export function controlOf(statement: string): Control | null {
  const [first] = namesIn(statement);
  const verb = first?.quote === '' ? foldName(first.text) : '';
  if (verb === 'begin' || verb === 'commit') return { kind: verb };
  if (verb === 'end') return { kind: 'commit' };
  if (verb !== 'rollback' && verb !== 'savepoint' && verb !== 'release') return null;
  const words = tokensIn(statement).flatMap(({ text }) => (text === ';' ? [] : foldName(text)));
  const savepoint = unquote(words.at(-1) as string);
  if (verb !== 'rollback') return { kind: verb, savepoint };
  return words.includes('to') ? { kind: 'rollback-to', savepoint } : { kind: verb };
}

/** Returns the levels after a statement. One that SQLite would refuse leaves them as they are. */
export function levelsAfter(levels: Levels, control: Control): Levels {
  if (!('savepoint' in control)) {
    if (control.kind !== 'begin') return NO_LEVELS;
    return levels.length > 0 ? levels : BEGUN;
  }
  if (levels[0] === null) return levels;
  if (control.kind === 'savepoint') return [...levels, control.savepoint];
  const at = levels.lastIndexOf(control.savepoint);
  if (at < 0) return levels;
  return levels.slice(0, control.kind === 'release' ? at : at + 1);
}

/** Whether the first statement of `sql` is of this kind. */
export function startsWith(sql: string, kind: Control['kind']): boolean {
  return controlsIn(sql)[0]?.kind === kind;
}

/** The kind of `sql` if it is one statement that controls a transaction, and otherwise null. */
export function onlyControl({ sql }: { readonly sql: string }): Control['kind'] | null {
  const controls = controlsIn(sql);
  return controls.length === 1 ? (controls[0]?.kind ?? null) : null;
}

/** Whether a statement of `sql` may begin a transaction. */
export function mayBegin({ sql }: { readonly sql: string }): boolean {
  return controlsIn(sql).some((one) => one?.kind === 'begin' || one?.kind === 'savepoint');
}

/** Whether a statement of `sql` may end a transaction. */
export function mayEnd({ sql }: { readonly sql: string }): boolean {
  return controlsIn(sql).some(
    (one) => one?.kind === 'commit' || one?.kind === 'rollback' || one?.kind === 'release',
  );
}

/** Whether all statements run in a transaction that stays open, so that none is committed. */
export function commitNothing(statements: readonly Statement[], isOpen: boolean): boolean {
  const [first] = statements;
  const begins = first?.condition === undefined && startsWith(first?.sql ?? '', 'begin');
  return (isOpen || begins) && !statements.some(mayEnd);
}

/**
 * Returns `statements` without a BEGIN and the COMMIT or ROLLBACK that enclose them. Returns null
 * if they begin or end a transaction in any other way.
 */
export function insideOf(statements: readonly Statement[]): readonly Statement[] | null {
  const kinds = statements.map(onlyControl);
  const ends = kinds.map((kind) => kind === 'commit' || kind === 'rollback');
  const inside = statements.filter((_, at) => kinds[at] !== 'begin' && ends[at] === false);
  if (inside.length === statements.length) return inside;
  // libSQL's clients end a batch with "ROLLBACK unless the COMMIT succeeded".
  const isEnded = statements.some(
    ({ condition }, at) => ends[at] && (condition === undefined || ends[unlessStep(condition)]),
  );
  return kinds.lastIndexOf('begin') === 0 && isEnded ? inside : null;
}

/** Looks only where a statement can start, because the values of a long INSERT have any word. */
function hasControlStart(sql: string): boolean {
  let start = 0;
  do {
    CONTROL_START.lastIndex = start;
    if (CONTROL_START.test(sql)) return true;
    start = sql.indexOf(';', start) + 1;
  } while (start > 0);
  return false;
}

/** Returns N if `condition` means "unless step N succeeded", and otherwise -1. */
function unlessStep(condition: Condition): number {
  const negated = condition.kind === 'not' ? condition.condition : null;
  return negated?.kind === 'ok' ? negated.step : -1;
}
