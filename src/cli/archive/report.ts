/** The steps and the lines that `archive list` and `archive verify` share. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { visible } from '../../base/pure/visible.ts';
import { stdout } from '../../base/system/stdio.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import type { Branch } from '../../cluster/archive/branches/read.ts';
import { periodsOf } from '../../cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../cluster/archive/holders.ts';
import { ahead } from '../../cluster/archive/objects.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { readingArchive } from '../../cluster/archive/restore.ts';
import { examineObject } from '../../cluster/archive/scrub/examine.ts';
import { momentText, timeText } from '../../database/history/moment.ts';
import { choiceLines, headingOf } from './branches.ts';
import { type ListedArchive, type Remarks, unfinishedIn, whatIsLeft } from './survey.ts';

const REMEDY = [
  'A running cluster replaces damaged objects by itself. It cannot bring a lost period back.',
  'A restore gives all that is intact. See "If objects are damaged" in: quorlite help archive.md',
];

/** The groups of one database with the states that can be restored, and what is wrong. */
export interface Surveyed extends Remarks {
  readonly left: readonly Keyed[];
}

/** Reports the chosen branch, or all of them, oldest first. Returns the number of failures. */
export async function forEachBranch(
  archive: Archive,
  report: typeof print,
  check: (branch: Branch, reader: Reader) => Promise<number>,
): Promise<number> {
  const chosen = await readingArchive(archive.access, () => archive.chosen);
  let failures = 0;
  for (const [at, branch] of (chosen === null ? archive.branches : [chosen]).entries()) {
    report(...(at > 0 ? [''] : []), ...headingOf(archive, branch));
    const { reader } = branch;
    if (reader instanceof QuorliteError) report(`FAILED: ${reader.message}`);
    failures += reader instanceof QuorliteError ? 1 : await check(branch, reader);
  }
  if (chosen === null) report(...choiceLines(archive));
  return failures;
}

/** Runs `check` for each database, and yields what is left of it. No failure ends the others. */
export async function* surveyAll(
  archive: ListedArchive,
  signal: AbortSignal,
  check: (lineage: readonly Keyed[], remarks: Remarks) => Promise<void>,
): AsyncGenerator<Surveyed> {
  const groups = groupsIn(archive.reader.manifest);
  const unfinished = unfinishedIn(groups);
  for (const lineage of Map.groupBy(groups, (group) => group.lineage).values()) {
    const remarks = { problems: new Set<string>(), notes: new Set<string>() };
    const left = lineage.map((group): Keyed => ({ ...group, spans: [] }));
    if (lineage.every(({ key }) => unfinished.has(key)))
      remarks.notes.add('the creation of its volume is unfinished, so there is nothing to restore');
    else
      try {
        await check(lineage, remarks);
        for (const [at, group] of lineage.entries())
          left[at] = await whatIsLeft(archive, group, remarks);
      } catch (error) {
        if (!(error instanceof QuorliteError)) throw error;
        remarks.problems.add(error.message);
      }
    signal.throwIfAborted();
    yield { ...remarks, left };
  }
}

/** Notes in the store which of some objects are altered. Returns the failures of the store. */
export async function examineAll(
  { store }: Reader,
  names: Iterable<string>,
  signal: AbortSignal,
): Promise<string[]> {
  const failures: string[] = [];
  const reads = ahead(names, (name) =>
    examineObject(store, name).catch((error: unknown) => {
      if (!(error instanceof QuorliteError) || signal.aborted) throw error;
      failures.push(`the object ${name} cannot be read: ${error.message}`);
    }),
  );
  for await (const _ of reads);
  return failures;
}

/** Names a database. `untilMs` is when its branch was closed. */
export function titleOf(lineage: readonly Keyed[], untilMs: number | null = null): string {
  const { name, endedMs: ownMs } = lineage.at(-1) as Keyed;
  const endedMs = ownMs ?? untilMs;
  return endedMs === null ? name : `${name} (until ${timeText(endedMs)})`;
}

/** Returns the periods of a database, and its remarks. `mark` precedes each problem. */
export function linesOf({ left, problems, notes }: Surveyed, mark: string): string[] {
  return [
    ...periodsOf(left).map(({ from, to }) => `${momentText(from)} to ${momentText(to)}`),
    ...Array.from(problems, (problem) => mark + problem),
    ...Array.from(notes, (note) => `Note: ${note}`),
  ].map((line) => `  ${line}`);
}

/** Says which cluster has last written a branch, and when. */
export function writerLines({ manifest: { users, timeMs, cluster } }: Reader): string[] {
  if (cluster === null) return [];
  return [`${users.length} users. Cluster ${cluster} last wrote at ${timeText(timeMs)}.`];
}

/** Returns the last lines about a branch with `failures`. A whole branch has none. */
export function verdictLines(problems: readonly string[], failures: number): string[] {
  return failures === 0 ? [] : [...problems.map((problem) => `FAILED: ${problem}`), ...REMEDY];
}

/** Returns the problems that concern no single database. */
export function problemsOfWhole({ manifest, damage, warnings }: Reader): string[] {
  const worst = damage ?? (manifest.cluster === null ? 'it is empty' : []);
  return [...new Set([...warnings, worst].flat())];
}

/** Writes lines to the standard output. */
export function print(...lines: readonly string[]): void {
  for (const line of lines) stdout.write(`${visible(line)}\n`);
}
