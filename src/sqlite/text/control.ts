import type { Condition, Statement } from '../request/command.ts';
import { namesIn } from './names.ts';
import { splitScript } from './splitter.ts';

/** A statement that can begin or end a transaction. `ROLLBACK TO` is none. */
export type Control = 'begin' | 'commit' | 'rollback' | 'savepoint' | 'release';

const CONTROLS: ReadonlyMap<string, Control> = new Map([
  ['begin', 'begin'],
  ['commit', 'commit'],
  ['end', 'commit'],
  ['rollback', 'rollback'],
  ['savepoint', 'savepoint'],
  ['release', 'release'],
]);

/** Most texts have none of these words, and need not be split. */
const MAY_CONTROL = /begin|commit|end|rollback|savepoint|release/i;

/** Clients repeat their texts, so this many of them, up to this length, are classified once. */
const CLASSIFIED_MAX = 500;
const CLASSIFIED_LENGTH_MAX = 1000;
const classified = new Map<string, readonly (Control | null)[]>();

/** Classifies each statement of `sql` by its first words. Returns no item if all would be null. */
export function controlsIn(sql: string): readonly (Control | null)[] {
  if (!MAY_CONTROL.test(sql)) return [];
  const known = classified.get(sql);
  if (known !== undefined) return known;
  const controls = splitScript(sql).map(({ text }) => controlOf(text));
  if (classified.size === CLASSIFIED_MAX) classified.clear();
  if (sql.length <= CLASSIFIED_LENGTH_MAX) classified.set(sql, controls);
  return controls;
}

/** Whether a statement of `sql` may begin a transaction. */
export function mayBegin({ sql }: { readonly sql: string }): boolean {
  return controlsIn(sql).some((control) => control === 'begin' || control === 'savepoint');
}

/** Whether a statement of `sql` may end a transaction. */
export function mayEnd({ sql }: { readonly sql: string }): boolean {
  return controlsIn(sql).some((one) => one === 'commit' || one === 'rollback' || one === 'release');
}

/** Whether all statements run in a transaction that stays open, so that none is committed. */
export function commitNothing(statements: readonly Statement[], isOpen: boolean): boolean {
  const [first] = statements;
  const begins = first?.condition === undefined && controlsIn(first?.sql ?? '')[0] === 'begin';
  return (isOpen || begins) && !statements.some(mayEnd);
}

/**
 * Returns `statements` without a BEGIN and the COMMIT or ROLLBACK that enclose them. Returns null
 * if they begin or end a transaction in any other way.
 */
export function insideOf(statements: readonly Statement[]): readonly Statement[] | null {
  const kinds = statements.map(({ sql }) => controlsIn(sql).join());
  const ends = kinds.map((kind) => kind === 'commit' || kind === 'rollback');
  const inside = statements.filter((_, at) => kinds[at] !== 'begin' && ends[at] === false);
  if (inside.length === statements.length) return inside;
  // libSQL's clients end a batch with "ROLLBACK unless the COMMIT succeeded".
  const isEnded = statements.some(
    ({ condition }, at) => ends[at] && (condition === undefined || ends[unlessStep(condition)]),
  );
  return kinds.lastIndexOf('begin') === 0 && isEnded ? inside : null;
}

/** Returns N if `condition` means "unless step N succeeded", and otherwise -1. */
function unlessStep(condition: Condition): number {
  const negated = condition.kind === 'not' ? condition.condition : null;
  return negated?.kind === 'ok' ? negated.step : -1;
}

function controlOf(statement: string): Control | null {
  const [first] = namesIn(statement);
  const control = first?.quote === '' ? (CONTROLS.get(first.text.toLowerCase()) ?? null) : null;
  if (control !== 'rollback') return control;
  const isTo = [...namesIn(statement)].some(
    ({ text, quote }) => quote === '' && /^to$/i.test(text),
  );
  return isTo ? null : control;
}
