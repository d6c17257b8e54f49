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

/** Classifies each statement of `sql` by its first words. Returns no item if all would be null. */
export function controlsIn(sql: string): readonly (Control | null)[] {
  return MAY_CONTROL.test(sql) ? splitScript(sql).map(({ text }) => controlOf(text)) : [];
}

/** Whether a statement of `sql` may begin a transaction. */
export function mayBegin({ sql }: { readonly sql: string }): boolean {
  return controlsIn(sql).some((control) => control === 'begin' || control === 'savepoint');
}

/** Whether a statement of `sql` may end a transaction. */
export function mayEnd({ sql }: { readonly sql: string }): boolean {
  return controlsIn(sql).some((one) => one === 'commit' || one === 'rollback' || one === 'release');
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
