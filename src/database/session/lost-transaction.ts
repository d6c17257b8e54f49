/**
 * What statements do in a transaction that the cluster has rolled back without its client's
 * request. None reaches a database. Those that only begin or undo something succeed, since nothing
 * of the transaction remains. All others fail, and a COMMIT that fails also ends the transaction.
 *
 * A BEGIN succeeds even if the cluster could not carry it out. Its client may have sent the
 * next statements already, and these must not commit one by one.
 */

import { Outcomes } from '../../sqlite/execute/outcomes.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import {
  type Control,
  controlsIn,
  type Levels,
  levelsAfter,
  NO_LEVELS,
  onlyControl,
} from '../../sqlite/text/control.ts';

/** What has become of one SQL text. */
export type Verdict = 'ok' | 'error' | 'skipped';

/** The verdict on each SQL text of a request, and the levels of its client's transaction then. */
export interface Played {
  readonly verdicts: readonly Verdict[];
  readonly levels: Levels;
}

/** Plays `statements` for a client whose transaction, if it has one, is lost. */
export function playLost(statements: readonly Statement[], before: Levels): Played {
  const outcomes = new Outcomes([]);
  const verdicts: Verdict[] = [];
  let levels = before;
  for (const [next, { sql, condition }] of statements.entries()) {
    const isAutocommit = levels.length === 0;
    let verdict: Verdict = 'skipped';
    if (condition === undefined || outcomes.meet(condition, { next, isAutocommit }))
      ({ verdict, levels } = playText(sql, levels));
    if (verdict !== 'ok') outcomes.note(next, verdict);
    verdicts.push(verdict);
  }
  return { verdicts, levels };
}

/** Plays the description of `statements`. Some clients ask for one even before their ROLLBACK. */
export function describeLost(statements: readonly Statement[], levels: Levels): Played {
  return {
    verdicts: statements.map((one) => (onlyControl(one) === null ? 'error' : 'ok')),
    levels,
  };
}

function playText(sql: string, before: Levels): { verdict: Verdict; levels: Levels } {
  const controls = controlsIn(sql);
  let levels = before;
  for (const control of controls.length > 0 ? controls : [null]) {
    const isOk = control !== null && succeeds(control, levels);
    if (control !== null && (isOk || control.kind !== 'savepoint'))
      levels = levelsAfter(levels, control);
    // A text that fails takes along the transaction that it has begun.
    if (!isOk) return { verdict: 'error', levels: before.length > 0 ? levels : NO_LEVELS };
  }
  return { verdict: 'ok', levels };
}

function succeeds({ kind }: Control, levels: Levels): boolean {
  if (kind === 'rollback' || kind === 'rollback-to') return true;
  return levels.length === 0 && (kind === 'begin' || kind === 'savepoint');
}
