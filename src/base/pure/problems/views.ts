/** The problems that `/status` also lists as `unprotected_files` and `kubernetes_problems`. */

import type { KubernetesProblem, UnprotectedFile } from '../application-report.ts';
import { assert } from '../assert.ts';
import type { ProblemList } from './list.ts';
import type { ProblemFile, ProblemReport } from './problem.ts';
import { PROBLEMS } from './table.ts';

/** The error comes first, so that warnings cannot crowd it out. */
const FILE_KINDS = ['volume-hidden', 'file-unreadable', 'mount-local', 'file-unprotected'] as const;

const DRIVER_KINDS = [
  'csi-api',
  'csi-cgroup',
  'csi-setup',
  'csi-unfit',
  'csi-unregistered',
] as const;

/** `unprotected_files` lists no more, so that `/status` stays readable. */
const FILES_MAX = 100;

/** An unprotected file, with what only the list knows about it. */
export interface FileTrouble extends UnprotectedFile {
  readonly kind?: (typeof FILE_KINDS)[number];
  readonly subject?: string;
  /** Set if `path` leads into a volume. The message then leaves the path out. */
  readonly file?: ProblemFile;
}

/** A problem of the CSI driver. */
export interface DriverProblem extends ProblemReport {
  readonly fields: { readonly reason: string };
}

/** Returns the report for a file that is not protected. */
export function unprotectedProblem({ reason, ...trouble }: FileTrouble): ProblemReport {
  const name = trouble.file === undefined ? trouble.path : 'A file';
  return {
    kind: trouble.level === 'error' ? 'volume-hidden' : 'file-unprotected',
    ...trouble,
    message: `${name} is not protected: ${reason}`,
    fields: { path: trouble.path, reason },
  };
}

/** Returns the report for a problem of the CSI driver. `reason` begins in lower case. */
export function driverProblem(kind: (typeof DRIVER_KINDS)[number], reason: string): DriverProblem {
  return { kind, message: `The CSI driver has a problem: ${reason}`, fields: { reason } };
}

/** Returns the two sections of `/status`, unless they are empty. */
export function viewsOf(problems: ProblemList): Readonly<Record<string, unknown>> {
  const files = unprotectedFilesIn(problems);
  const ofDriver = driverProblemsIn(problems);
  return {
    ...(files.length > 0 && { unprotected_files: files }),
    ...(ofDriver.length > 0 && { kubernetes_problems: ofDriver }),
  };
}

/** Returns `unprotected_files`. */
export function unprotectedFilesIn(problems: ProblemList): UnprotectedFile[] {
  const reports = problems.reportsOf(...FILE_KINDS).slice(0, FILES_MAX);
  return reports.map((report) => ({
    path: report.path ?? report.subject ?? '',
    ...textsOf(report),
    ...(report.kind === 'volume-hidden' && { level: 'error' }),
  }));
}

/** Returns `kubernetes_problems`. */
export function driverProblemsIn(problems: ProblemList): KubernetesProblem[] {
  return problems.reportsOf(...DRIVER_KINDS).map(textsOf);
}

/** As in the list, the table has the texts that a report lacks. */
function textsOf({ kind, fields, remedy }: ProblemReport): { reason: string; remedy: string } {
  const reason = fields?.['reason'] ?? PROBLEMS[kind].title;
  assert(typeof reason === 'string', () => `The reason of ${kind} is no text`);
  return { reason, remedy: remedy ?? PROBLEMS[kind].remedy };
}
