import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';
import { fileOperand, sh } from '../../base/pure/sh.ts';
import { visible } from '../../base/pure/visible.ts';
import { checkNoJournal } from '../../base/system/save-file.ts';
import { stderr, stdout } from '../../base/system/stdio.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { nameOfRange } from '../../cluster/archive/blobs/range-objects.ts';
import type { Archive, CommandFor } from '../../cluster/archive/branches/archive.ts';
import type { Branch } from '../../cluster/archive/branches/read.ts';
import { closingOf, lineOf, openIn } from '../../cluster/archive/branches/records.ts';
import {
  type Choice,
  chooseByName,
  isOfEarlierDatabase,
  momentBeforeDamage,
  periodsOf,
} from '../../cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../cluster/archive/holders.ts';
import { Inventory } from '../../cluster/archive/inventory.ts';
import { ahead } from '../../cluster/archive/objects.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { explained, readingArchive } from '../../cluster/archive/restore.ts';
import { earlierStateText, salvage } from '../../cluster/archive/salvage.ts';
import { examineObject } from '../../cluster/archive/scrub/examine.ts';
import { readProgress } from '../../cluster/archive/scrub/progress.ts';
import { unlisted } from '../../cluster/archive/store-errors.ts';
import { checkFilled } from '../../cluster/catalog/volume-rules.ts';
import { mayHaveExtents } from '../../cluster/local/whole-copies.ts';
import type { Point } from '../../database/history/block.ts';
import {
  LATEST,
  type Moment,
  momentText,
  parseMoment,
  timeText,
} from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { inPinnedDirectory } from '../../process/pinned-path.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { inlineExtents } from '../../volume/past/inline.ts';
import { interruptible } from '../interruptible.ts';
import { openGivenArchive } from '../machine/archive.ts';
import { findMachine } from '../machine/installed.ts';
import type { Format } from '../output.ts';
import { branchDocumentOf, choiceLines, headingOf } from './branches.ts';
import type { ArchiveOptions, RestoreOptions } from './options.ts';
import { pagesBeside, saveAsPlainFile } from './plain-file.ts';
import { checkByReplay, type Scratch, scratchAt } from './replay-check.ts';
import {
  lacksOfBlobs,
  type ListedArchive,
  type Remarks,
  unfinishedIn,
  whatIsLeft,
} from './survey.ts';

const REMEDY = [
  'A running cluster replaces damaged objects by itself. It cannot bring a lost period back.',
  'A restore gives all that is intact. See "If objects are damaged" in: quorlite help archive.md',
];

/** The groups of one database with the states that can be restored, and what is wrong. */
interface Surveyed extends Remarks {
  readonly left: readonly Keyed[];
}

/** What `list` has found in one branch. */
interface BranchListing {
  readonly cluster: string | null;
  readonly writtenAt: string | null;
  readonly checkedAt: string | null;
  readonly users: number;
  readonly databases: readonly object[];
  readonly problems: readonly string[];
  readonly failures: number;
}

const NOT_LISTED: BranchListing = {
  cluster: null,
  writtenAt: null,
  checkedAt: null,
  users: 0,
  databases: [],
  problems: [],
  failures: 0,
};

/** `quorlite restore` */
export function restore(
  { from, db, at, archiveKey, allowEarlier: allowsEarlier }: RestoreOptions,
  file: string,
): Promise<number> {
  const moment = at === null ? LATEST : parseMoment(at);
  if (from === null && findMachine() === null)
    throw new QuorliteError('configuration', 'Cannot restore: give the archive with --from');
  if (existsSync(file))
    throw new QuorliteError(
      'disk',
      `Cannot restore: ${file} already exists. Move it, or use another name`,
    );
  checkNoJournal(file);
  const commandFor = (url: string): string => {
    const options = new Map(at === null ? [] : [['--at', at]]);
    return sh`quorlite restore ${fileOperand(file)} --db ${db} ${options} --from ${url}`;
  };
  return withArchive({ archiveKey, commandFor }, from, (archive) =>
    explained(`Cannot restore ${db} to ${momentText(moment)}`, async () => {
      const reader = await archive.read({ moment, name: db, nowMs: Date.now() });
      if (moment.clockMs === Infinity && reader !== archive.present.reader)
        stderr.line(`This is the ${db} of an earlier cluster.`);
      const consent = { nowMs: Date.now(), allowsEarlier, option: '--allow-earlier' };
      const placed = momentBeforeDamage(reader, moment, consent);
      if (placed.warning !== null) stderr.line(`${placed.warning}.`);
      const choice = chooseByName(reader, db, placed.moment);
      if (isOfEarlierDatabase(reader, db, choice))
        stderr.line(`This is an earlier database named ${db}, not the newest.`);
      if (choice.warning !== null) stderr.line(`${choice.warning}.`);
      const point = await inPinnedDirectory(file, (pinned) =>
        writeFile(reader, choice, { file: pinned, allowsEarlier }),
      );
      stdout.write(`Restored ${db} as of ${momentText(point)} to ${file}.\n`);
      return 0;
    }),
  );
}

/** `quorlite archive list` */
export function list(options: ArchiveOptions & Format, url: string | null): Promise<number> {
  return withArchive(options, url, async (archive, signal) => {
    const report = options.json ? (): void => {} : print;
    const listed = new Map<Branch, BranchListing>();
    const failures = await forEachBranch(archive, report, async (branch, reader) => {
      const untilMs = closingOf(archive.branches, branch)?.atMs ?? null;
      const listing = await listBranch(reader, { untilMs, report }, signal);
      listed.set(branch, listing);
      return listing.failures;
    });
    if (options.json) stdout.writeJson(`${JSON.stringify(archiveDocumentOf(archive, listed))}\n`);
    return failures > 0 ? 1 : 0;
  });
}

/** `quorlite archive verify` */
export function verify(options: ArchiveOptions, url: string | null): Promise<number> {
  return withArchive(options, url, async (archive, signal) => {
    const folder = await mkdtemp(path.join(tmpdir(), 'quorlite-verify-'));
    const scratch = scratchAt(path.join(folder, 'restored.db'));
    try {
      const failures = await forEachBranch(archive, print, (_, reader) =>
        verifyArchive(reader, { scratch, report: print }, signal),
      );
      return failures > 0 ? 1 : 0;
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  });
}

/** Reports the chosen branch, or all of them, oldest first. Returns the number of failures. */
async function forEachBranch(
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

/** `untilMs` is when the branch was closed. */
async function listBranch(
  reader: Reader,
  { untilMs, report }: { readonly untilMs: number | null; readonly report: typeof print },
  signal: AbortSignal,
): Promise<BranchListing> {
  const { store } = reader;
  const { suspects, passedMs } = await readProgress(store);
  const problems = [...problemsOfWhole(reader), ...(await examineAll(reader, suspects, signal))];
  const archive = { reader, inventory: await Inventory.take(store) };
  for (const range of archive.inventory.blobs)
    if (store.altered.has(nameOfRange(store, range))) archive.inventory.blobs.delete(range);
  const surveys = surveyAll(archive, signal, async (lineage, remarks) => {
    for (const lack of await lacksOfBlobs(archive, lineage)) remarks.problems.add(lack);
  });
  const databases: object[] = [];
  let failures = problems.length;
  for await (const one of surveys) {
    const remarks = { problems: [...one.problems], notes: [...one.notes] };
    failures += one.problems.size;
    databases.push({ ...documentOf(one.left, untilMs), ...remarks });
    report(titleOf(one.left, untilMs), ...linesOf(one, 'FAILED: '));
  }
  const checkedAt = passedMs === null ? null : timeText(passedMs);
  const pass =
    checkedAt === null ? 'has not read all objects yet' : `last read all objects by ${checkedAt}`;
  const { users, timeMs, cluster } = reader.manifest;
  const writtenAt = cluster === null ? null : timeText(timeMs);
  report(...writerLines(reader), `The writer ${pass}.`, ...verdictLines(problems, failures));
  return { cluster, writtenAt, checkedAt, users: users.length, databases, problems, failures };
}

/** The fields of the whole archive are those of its newest open branch, with all earlier ones. */
function archiveDocumentOf(archive: Archive, listed: ReadonlyMap<Branch, BranchListing>): object {
  const head = archive.chosen ?? openIn(archive.branches).findLast((one) => listed.has(one));
  const line = head === undefined ? [] : lineOf(archive.branches, head).reverse();
  const problemsOf = (branch: Branch): readonly string[] =>
    branch.reader instanceof QuorliteError
      ? [branch.reader.message]
      : (listed.get(branch)?.problems ?? []);
  const branches = archive.branches.map((branch) => {
    const { failures: _, ...listing } = listed.get(branch) ?? NOT_LISTED;
    return { ...branchDocumentOf(archive, branch), ...listing, problems: problemsOf(branch) };
  });
  const { cluster, writtenAt, checkedAt, users } = (head && listed.get(head)) ?? NOT_LISTED;
  const databases = line.flatMap((branch) => listed.get(branch)?.databases ?? []);
  const problems = archive.branches.flatMap(problemsOf);
  const document = { cluster, writtenAt, checkedAt, users, databases, problems };
  return branches.length === 1 ? document : { ...document, branches };
}

/** Checks one branch, and passes each finding to `report`. Returns the exit code. */
export async function verifyArchive(
  reader: Reader,
  { scratch, report }: { readonly scratch: Scratch; readonly report: typeof print },
  signal: AbortSignal,
): Promise<number> {
  const archive = { reader, inventory: await Inventory.take(reader.store) };
  const unread = await examineAll(reader, archive.inventory.neededOfLog(reader), signal);
  const problems = [...problemsOfWhole(reader), ...unread];
  const unnamed = new Set(Array.from(reader.store.altered, (name) => reader.store.lackOf(name)));
  const surveys = surveyAll(archive, signal, (lineage, remarks) =>
    checkByReplay(archive, lineage, { ...remarks, scratch }),
  );
  let failures = problems.length;
  for await (const one of surveys) {
    failures += one.problems.size;
    for (const problem of one.problems) unnamed.delete(problem);
    report(`${titleOf(one.left)}: ${one.problems.size === 0 ? 'ok' : 'FAILED'}`);
    report(...linesOf(one, ''));
  }
  for (const lack of unnamed) if (!problems.includes(lack)) report(`Note: ${lack}`);
  const [hidden] = archive.inventory.unlisted;
  if (hidden !== undefined) report(`Note: ${unlisted(hidden).message}`);
  report(...writerLines(reader), ...verdictLines(problems, failures));
  return failures > 0 ? 1 : 0;
}

function withArchive(
  { archiveKey, commandFor }: ArchiveOptions & { readonly commandFor?: CommandFor },
  url: string | null,
  use: (archive: Archive, signal: AbortSignal) => Promise<number>,
): Promise<number> {
  return interruptible(async (signal) =>
    use(await openGivenArchive({ url, key: archiveKey }, signal, commandFor), signal),
  );
}

async function writeFile(
  reader: Reader,
  choice: Choice,
  { file, allowsEarlier }: { readonly file: string; readonly allowsEarlier: boolean },
): Promise<Point> {
  const { settings } = choice.archived;
  const found = await salvage({ reader, makePages: () => pagesBeside(file) }, choice);
  using pages = found.pages;
  if (found.damage !== null && !allowsEarlier)
    throw new QuorliteError(
      'corrupt',
      `${earlierStateText(found)}. To take it, add --allow-earlier`,
    );
  if (found.damage !== null) stderr.line(`This is an earlier state, because ${found.damage}.`);
  checkFilled(settings, pages);
  if (metadataVolumeOf(settings) !== null && mayHaveExtents(pages))
    await inlineExtents(pages, {
      blobs: reader.blobsOfGroup(choice.archived),
      pace: new Pace(SYSTEM_CLOCK, null),
    });
  await saveAsPlainFile(pages, file);
  return found.point;
}

/** Runs `check` for each database, and yields what is left of it. No failure ends the others. */
async function* surveyAll(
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
async function examineAll(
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

function titleOf(lineage: readonly Keyed[], untilMs: number | null = null): string {
  const { name, endedMs: ownMs } = lineage.at(-1) as Keyed;
  const endedMs = ownMs ?? untilMs;
  return endedMs === null ? name : `${name} (until ${timeText(endedMs)})`;
}

function linesOf({ left, problems, notes }: Surveyed, mark: string): string[] {
  return [
    ...periodsOf(left).map(({ from, to }) => `${momentText(from)} to ${momentText(to)}`),
    ...Array.from(problems, (problem) => mark + problem),
    ...Array.from(notes, (note) => `Note: ${note}`),
  ].map((line) => `  ${line}`);
}

/** Describes a database for `--json`. */
function documentOf(lineage: readonly Keyed[], untilMs: number | null): object {
  const { name, endedMs: ownMs } = lineage.at(-1) as Keyed;
  const endedMs = ownMs ?? untilMs;
  const pointOf = ({ index, clockMs }: Moment): object => ({
    index,
    time: clockMs > 0 ? timeText(clockMs) : null,
  });
  return {
    name,
    until: endedMs === null ? null : timeText(endedMs),
    periods: periodsOf(lineage).map(({ from, to }) => ({ from: pointOf(from), to: pointOf(to) })),
  };
}

function writerLines({ manifest: { users, timeMs, cluster } }: Reader): string[] {
  if (cluster === null) return [];
  return [`${users.length} users. Cluster ${cluster} last wrote at ${timeText(timeMs)}.`];
}

function verdictLines(problems: readonly string[], failures: number): string[] {
  return failures === 0 ? [] : [...problems.map((problem) => `FAILED: ${problem}`), ...REMEDY];
}

/** Returns the problems that concern no single database. */
function problemsOfWhole({ manifest, damage, warnings }: Reader): string[] {
  const worst = damage ?? (manifest.cluster === null ? 'it is empty' : []);
  return [...new Set([...warnings, worst].flat())];
}

function print(...lines: readonly string[]): void {
  for (const line of lines) stdout.write(`${visible(line)}\n`);
}
