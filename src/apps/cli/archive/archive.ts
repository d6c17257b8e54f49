import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { NodeDisk } from '../../../base/disk/node-disk.ts';
import { hasCode, messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { nodeSqlite } from '../../../base/system/originals.ts';
import { checkNoJournal, putInPlace } from '../../../base/system/save-file.ts';
import { iterateRows } from '../../../base/system/sqlite-rows.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { nameOfRange } from '../../../cluster/archive/blobs/range-objects.ts';
import { BlobRefSet } from '../../../cluster/archive/blobs/ref-set.ts';
import {
  type Choice,
  chooseByName,
  isOfEarlierDatabase,
  momentIn,
  periodsOf,
} from '../../../cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../../cluster/archive/holders.ts';
import { Inventory } from '../../../cluster/archive/inventory.ts';
import type { Span } from '../../../cluster/archive/manifest.ts';
import { ahead } from '../../../cluster/archive/objects.ts';
import type { Reader } from '../../../cluster/archive/reader.ts';
import { explained, rebuildFrom } from '../../../cluster/archive/restore.ts';
import { checkFilled } from '../../../cluster/catalog/volume-rules.ts';
import { mayHaveExtents } from '../../../cluster/local/whole-copies.ts';
import { inlineExtents } from '../../../cluster/volume/past/inline.ts';
import type { Point } from '../../../database/history/block.ts';
import {
  LATEST,
  type Moment,
  momentText,
  parseMoment,
  timeText,
} from '../../../database/history/moment.ts';
import { Pace } from '../../../database/history/pace.ts';
import { PageFile } from '../../../database/history/page-file.ts';
import { firstDamage } from '../../../sqlite/load/findings.ts';
import { PAGE_BYTES } from '../../../sqlite/pages/base-file.ts';
import { toPlain } from '../../../sqlite/pages/first-page.ts';
import { folderVolumeOf } from '../../../sqlite/request/database-settings.ts';
import { interruptible } from '../interruptible.ts';
import { openGivenArchive } from '../machine/archive.ts';
import { findMachine } from '../machine/installed.ts';
import type { Format } from '../output.ts';
import type { ArchiveOptions, RestoreOptions } from './commands.ts';

/** `quorlite restore` */
export function restore(
  { from, db, at, archiveKey }: RestoreOptions,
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
  return withReader({ archiveKey }, from, (reader) =>
    explained(`Cannot restore ${db} to ${momentText(moment)}`, async () => {
      const choice = chooseByName(reader, db, momentIn(reader, moment, Date.now()));
      if (isOfEarlierDatabase(reader, db, choice))
        process.stderr.write(`This is an earlier database named ${db}, not the newest.\n`);
      if (choice.warning !== null) process.stderr.write(`${choice.warning}.\n`);
      const point = await writeFile(reader, choice, { file, inlines: true });
      process.stdout.write(`Restored ${db} as of ${momentText(point)} to ${file}.\n`);
      return 0;
    }),
  );
}

/** `quorlite archive list` */
export function list(options: ArchiveOptions & Format, url: string | null): Promise<number> {
  return withReader(options, url, async (reader) => {
    const inventory = await Inventory.take(reader.store);
    const databases: object[] = [];
    let failures = 0;
    for (const lineage of lineagesIn(reader)) {
      const problems = new Set<string>();
      const left: Keyed[] = [];
      for (const group of lineage) left.push(await whatIsLeft(reader, inventory, group, problems));
      for (const ref of await blobsIn(reader, lineage, problems)) {
        const gap = inventory.blobs.gapOf(ref);
        if (gap !== null) problems.add(`the object ${nameOfRange(reader.store, gap)} is missing`);
      }
      failures += problems.size;
      if (options.json) {
        databases.push({ ...documentOf(left), problems: [...problems] });
        continue;
      }
      print(titleOf(lineage), ...periodLines(left));
      print(...[...problems].map((problem) => `  FAILED: ${problem}`));
    }
    if (!options.json) return summarize(reader, failures);
    const { users, timeMs, cluster } = reader.manifest;
    const writtenAt = cluster === null ? null : timeText(timeMs);
    const problems = problemsOfWhole(reader);
    print(JSON.stringify({ cluster, writtenAt, users: users.length, databases, problems }));
    return failures + problems.length > 0 ? 1 : 0;
  });
}

/** `quorlite archive verify` */
export function verify(options: ArchiveOptions, url: string | null): Promise<number> {
  return withReader(options, url, async (reader) => {
    const folder = await mkdtemp(path.join(tmpdir(), 'quorlite-verify-'));
    let failures = 0;
    try {
      for (const lineage of lineagesIn(reader)) {
        const problems = await problemsOf(reader, lineage, path.join(folder, 'restored.db'));
        failures += problems.length;
        print(`${titleOf(lineage)}: ${problems.length === 0 ? 'ok' : 'FAILED'}`);
        print(
          ...(problems.length === 0 ? periodLines(lineage) : problems.map((one) => `  ${one}`)),
        );
      }
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
    return summarize(reader, failures);
  });
}

function withReader(
  { archiveKey }: ArchiveOptions,
  url: string | null,
  use: (reader: Reader) => Promise<number>,
): Promise<number> {
  return interruptible(async (signal) =>
    use(await openGivenArchive({ url, key: archiveKey }, signal)),
  );
}

async function writeFile(
  reader: Reader,
  choice: Omit<Choice, 'warning'>,
  { file, inlines }: { readonly file: string; readonly inlines: boolean },
): Promise<Point> {
  using pages = new PageFile(new NodeDisk(), `${file}.${randomUUID()}.tmp`);
  await using handle = await open(pages.path, 'r+');
  await handle.chmod(0o600);
  const point = await rebuildFrom(reader, choice, pages);
  checkFilled(choice.archived.settings, pages);
  if (inlines && folderVolumeOf(choice.archived.settings) !== null && mayHaveExtents(pages))
    await inlineExtents(pages, { blobs: reader.blobs, pace: new Pace(SYSTEM_CLOCK, null) });
  pages.flush();
  const first = Buffer.from(pages.view(1));
  toPlain(first, false);
  pages.fill(1, first);
  await handle.truncate(pages.pageCount * PAGE_BYTES);
  await handle.sync();
  await putInPlace(pages.path, file);
  return point;
}

/** Returns a group without the states that need a missing object, and adds those to `problems`. */
async function whatIsLeft(
  reader: Reader,
  inventory: Inventory,
  group: Keyed,
  problems: Set<string>,
): Promise<Keyed> {
  const spans: Span[] = [];
  let { ending } = group;
  for (const span of group.spans) {
    const base = await inventory.missingOfBase(span);
    const isWhole = (await inventory.missingOfLog(reader.manifest, span.log)) === null;
    const { end, damage } =
      base !== null || isWhole
        ? { end: span.end, damage: base && `the object ${base} is missing` }
        : await reader.reach(group.key, span, (name) => inventory.has(name));
    if (base === null) spans.push({ ...span, end });
    if (damage !== null) problems.add(damage);
    if (damage !== null && span === group.spans.at(-1)) ending = 'lost';
  }
  return { ...group, spans, ending };
}

/** Replays every span to its end, and lets SQLite check the result. */
async function problemsOf(
  reader: Reader,
  lineage: readonly Keyed[],
  file: string,
): Promise<string[]> {
  const problems: string[] = [];
  for (const archived of lineage)
    for (const span of archived.spans) {
      try {
        await writeFile(reader, { archived, span, moment: LATEST }, { file, inlines: false });
        problems.push(...checkFile(file));
      } catch (error) {
        if (!(error instanceof QuorliteError) || error.code !== 'corrupt') throw error;
        problems.push(error.message);
      }
    }
  const ofBlobs = new Set<string>();
  const reads = ahead(await blobsIn(reader, lineage, ofBlobs), (ref) =>
    noteDamage(ofBlobs, () => reader.blobs.read(ref, 0, Buffer.allocUnsafe(ref.length))),
  );
  for await (const _ of reads);
  const newest = lineage.at(-1);
  if (newest?.endedMs === null && newest.spans.length === 0)
    problems.push('no copy of its present content has reached the archive yet');
  return [...problems, ...ofBlobs];
}

/** Returns the blobs that any state of a database names. */
async function blobsIn(
  reader: Reader,
  lineage: readonly Keyed[],
  problems: Set<string>,
): Promise<BlobRefSet> {
  const refs = new BlobRefSet();
  for (const { key, spans, settings } of lineage)
    for (const span of folderVolumeOf(settings) === null ? [] : spans)
      await noteDamage(problems, async () => {
        for await (const ref of reader.blobsOf(key, span)) refs.add(ref);
      });
  return refs;
}

async function noteDamage(problems: Set<string>, read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    if (!hasCode(error, 'corrupt')) throw error;
    problems.add(messageOf(error));
  }
}

function checkFile(file: string): string[] {
  const database = new (nodeSqlite().DatabaseSync)(file);
  try {
    // Constraints may call the functions of the cluster, which are not here.
    database.exec('PRAGMA ignore_check_constraints = ON');
    const check = function* (limit: number): Generator<string> {
      for (const row of iterateRows(database.prepare(`PRAGMA quick_check(${limit})`), []))
        yield String(row['quick_check']);
    };
    const damage = firstDamage(check, () => false);
    return damage === null ? [] : [`SQLite reports: ${damage}`];
  } catch (error) {
    const isUnknown = /no such (?:function|module|collation)|unknown function/.test(
      messageOf(error),
    );
    return isUnknown ? [] : [`SQLite reports: ${messageOf(error)}`];
  } finally {
    database.close();
  }
}

function lineagesIn({ manifest }: Reader): Keyed[][] {
  return [...Map.groupBy(groupsIn(manifest), ({ lineage }) => lineage).values()];
}

function titleOf(lineage: readonly Keyed[]): string {
  const { name, endedMs } = lineage.at(-1) as Keyed;
  return endedMs === null ? name : `${name} (until ${timeText(endedMs)})`;
}

function periodLines(lineage: readonly Keyed[]): string[] {
  return periodsOf(lineage).map(({ from, to }) => `  ${momentText(from)} to ${momentText(to)}`);
}

/** Describes a database for `--json`. */
function documentOf(lineage: readonly Keyed[]): object {
  const { name, endedMs } = lineage.at(-1) as Keyed;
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

function summarize(reader: Reader, failures: number): number {
  const { users, timeMs, cluster } = reader.manifest;
  if (cluster !== null)
    print(`${users.length} users. Cluster ${cluster} last wrote at ${timeText(timeMs)}.`);
  const problems = problemsOfWhole(reader);
  print(...problems.map((problem) => `FAILED: ${problem}`));
  return failures + problems.length > 0 ? 1 : 0;
}

/** Returns the problems that concern no single database. */
function problemsOfWhole({ manifest, damage, warnings }: Reader): string[] {
  const worst = damage ?? (manifest.cluster === null ? 'it is empty' : []);
  return [...new Set([...warnings, worst].flat())];
}

function print(...lines: readonly string[]): void {
  for (const line of lines) process.stdout.write(`${line}\n`);
}
