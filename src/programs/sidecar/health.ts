import type { SidecarStatus } from './status.ts';

/** Local changes that wait for longer than this are reported. */
const LAG_MS_MAX = 60_000;

/** Something about a sidecar that needs an operator. */
export interface Problem {
  /** The end of the name of its alert and runbook page. */
  readonly kind: 'Stopped' | 'Behind' | 'Conflicts' | 'Orphans' | 'KeysCollide';
  readonly message: string;
  readonly advice: string;
}

/** The status of a sidecar. One of release 0.2 lacks some fields. */
export type Reported = Omit<SidecarStatus, 'orphans' | 'unprotected' | 'role'> &
  Partial<SidecarStatus> & { readonly file: string };

/** Returns the problems in a sidecar's status, for the log, `/readyz` and `quorlite doctor`. */
export function problemsOf(status: Reported): readonly Problem[] {
  const { file, error, conflicts, lag_ms: lagMs, orphans = {}, unprotected = {} } = status;
  const problems: Problem[] = [];
  const add = (kind: Problem['kind'], message: string, advice: string): void =>
    void problems.push({ kind, message, advice });
  for (const [name, why] of Object.entries(status.stopped))
    add(
      'Stopped',
      `Replication of ${name} is stopped: ${why}`,
      `If it stays so, run quorlite sidecar-resume ${name} --db ${file} with --keep cluster or ` +
        '--keep local. Add --dry-run to see what each discards',
    );
  if (error !== '') add('Behind', `Replication failed: ${error}`, 'The sidecar retries by itself');
  if (lagMs > LAG_MS_MAX)
    add(
      'Behind',
      'Local changes have waited for over a minute, and exist only in this file',
      'Check that a majority of the nodes runs',
    );
  if (conflicts > 0)
    add(
      'Conflicts',
      `${conflicts} conflict(s) are saved`,
      `To review them, run quorlite sidecar-conflicts --db ${file}`,
    );
  for (const name of Object.keys(orphans))
    add(
      'Orphans',
      `Rows of ${name} refer to rows that do not exist`,
      'Find them with PRAGMA foreign_key_check, and delete or correct them',
    );
  for (const [name, why] of Object.entries(unprotected))
    add('KeysCollide', `Two nodes can give the same key to new rows of ${name}`, why);
  return problems;
}
