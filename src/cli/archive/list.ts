import { QuorliteError } from '../../base/pure/errors.ts';
import { stdout } from '../../base/system/stdio.ts';
import { nameOfRange } from '../../cluster/archive/blobs/range-objects.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import type { Branch } from '../../cluster/archive/branches/read.ts';
import { closingOf, lineOf, openIn } from '../../cluster/archive/branches/records.ts';
import { periodsOf } from '../../cluster/archive/choose.ts';
import type { Keyed } from '../../cluster/archive/holders.ts';
import { Inventory } from '../../cluster/archive/inventory.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { readProgress } from '../../cluster/archive/scrub/progress.ts';
import { type Moment, timeText } from '../../database/history/moment.ts';
import type { Format } from '../output.ts';
import { branchDocumentOf } from './branches.ts';
import type { ArchiveOptions } from './options.ts';
import {
  examineAll,
  forEachBranch,
  linesOf,
  print,
  problemsOfWhole,
  surveyAll,
  titleOf,
  verdictLines,
  writerLines,
} from './report.ts';
import { lacksOfBlobs } from './survey.ts';
import { withArchive } from './with-archive.ts';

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
    if (lineage.every(({ spans }) => spans.length === 0))
      remarks.notes.add('no copy of it has reached this branch');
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

/** The fields of the whole archive are those of the open branch written last, and its parents. */
function archiveDocumentOf(archive: Archive, listed: ReadonlyMap<Branch, BranchListing>): object {
  const writtenMsOf = ({ manifest }: Branch): number => manifest?.timeMs ?? 0;
  const open = openIn(archive.branches).filter((one) => listed.has(one));
  const head = archive.chosen ?? open.sort((a, b) => writtenMsOf(a) - writtenMsOf(b)).at(-1);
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
