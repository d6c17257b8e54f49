/** The catalog's table `losses`: the losses of data that no operator has dismissed yet. */

import { describeProblem, type Problem, problemKeyOf } from '../../base/pure/problems/problem.ts';
import { timeText } from '../../database/history/moment.ts';
import type { Change } from './ask.ts';
import type { Catalog, Row } from './records.ts';

/** Each read of the catalog reads all rows, so further losses of a kind share one row. */
export const LOSSES_MAX = 20;

/** The subject of that row. */
export const FURTHER_SUBJECT = '…';

/** Release 0.7 shows the rows of its table `recovery_losses` for so long. */
const RECOVERY_SHOWN_MS = 86_400_000;

/** No id is given twice, so a repeated dismissal cannot remove a later loss. */
const TABLE = `CREATE TABLE IF NOT EXISTS losses (
  id INTEGER PRIMARY KEY AUTOINCREMENT, kind TEXT NOT NULL, key TEXT NOT NULL UNIQUE,
  problem TEXT NOT NULL, last TEXT NOT NULL) STRICT`;

/** A repeated loss keeps its first message, which says where the damage begins. */
const ADD = `INSERT INTO losses (kind, key, problem, last)
  SELECT ?1, iif(fits, ?2, ?4), iif(fits, ?3, ?5), ?6
  FROM (SELECT count(*) < ${LOSSES_MAX} OR max(key = ?2) AS fits FROM losses WHERE kind = ?1)
  WHERE true
  ON CONFLICT (key) DO UPDATE SET last = max(last, excluded.last)`;

/** Returns the statements that store losses. They can be repeated. */
export function storedLosses(losses: readonly Problem[]): Change[] {
  const valuesOf = (loss: Problem): string[] => [problemKeyOf(loss), JSON.stringify(loss)];
  const additions = losses.map(({ last, ...loss }): Change => {
    return [ADD, loss.kind, ...valuesOf(loss), ...valuesOf(furtherLoss(loss)), last ?? loss.since];
  });
  return [[TABLE], ...additions];
}

/** Returns the statements that delete a loss. */
export function dismissedLoss(id: number): Change[] {
  return [[TABLE], ['DELETE FROM losses WHERE id = ?', id]];
}

/** Returns what stands for `loss` if its kind has no room left. */
export function furtherLoss({ file: _file, path: _path, ...loss }: Problem): Problem {
  const message = `The logs of the nodes name further losses of the kind ${loss.kind}`;
  return { ...loss, subject: FURTHER_SUBJECT, message };
}

/** Reads a row of the table. */
export function lossOf({ id, problem, last }: Row): Problem {
  const loss = JSON.parse(String(problem)) as Problem;
  return { ...loss, id: Number(id), ...(last !== loss.since && { last: String(last) }) };
}

/** Returns the stored losses. Those of a recovery by release 0.7 have no id, and end in a day. */
export function lossesIn({ losses, recoveryLosses }: Catalog, nowMs: number): Problem[] {
  const recent = recoveryLosses.filter(({ untilMs }) => nowMs < untilMs);
  const earlier = recent.map(({ text, untilMs }): Problem => ({
    ...describeProblem({ kind: 'recovery-loss', subject: text, message: text }),
    since: timeText(untilMs - RECOVERY_SHOWN_MS),
  }));
  return [...earlier, ...losses];
}
