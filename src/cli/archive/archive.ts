import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { fileOperand, sh } from '../../base/pure/sh.ts';
import { checkNoJournal } from '../../base/system/save-file.ts';
import { stderr, stdout } from '../../base/system/stdio.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { Archive } from '../../cluster/archive/branches/archive.ts';
import { urlOfBranch } from '../../cluster/archive/branches/folders.ts';
import {
  type Choice,
  chooseByName,
  isOfEarlierDatabase,
  momentBeforeDamage,
} from '../../cluster/archive/choose.ts';
import { Inventory } from '../../cluster/archive/inventory.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { explained } from '../../cluster/archive/restore.ts';
import { earlierStateText, salvage } from '../../cluster/archive/salvage.ts';
import { unlisted } from '../../cluster/archive/store-errors.ts';
import { checkFilled } from '../../cluster/catalog/volume-rules.ts';
import { mayHaveExtents } from '../../cluster/local/whole-copies.ts';
import type { Point } from '../../database/history/block.ts';
import { LATEST, type Moment, momentText, parseMoment } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { inPinnedDirectory } from '../../process/pinned-path.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { inlineExtents } from '../../volume/past/inline.ts';
import { findMachine } from '../machine/installed.ts';
import type { ArchiveOptions, RestoreOptions } from './options.ts';
import { pagesBeside, saveAsPlainFile } from './plain-file.ts';
import { checkByReplay, type Scratch, scratchAt } from './replay-check.ts';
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
import { withArchive } from './with-archive.ts';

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
    const options = new Map(at === null ? [] : [['at', at]]);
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
      const choice = chooseInBranch(archive, reader, { name: db, moment: placed.moment });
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

/** The message of a gap has the periods of one branch, so it must say that there are others. */
function chooseInBranch(
  { branches, access }: Archive,
  reader: Reader,
  { name, moment }: { readonly name: string; readonly moment: Moment },
): Choice {
  try {
    return chooseByName(reader, name, moment);
  } catch (cause) {
    if (!hasCode(cause, 'not-kept') || branches.length === 1) throw cause;
    const list = sh`quorlite archive list ${urlOfBranch(access, null)}`;
    const text = `${messageOf(cause)}. Other branches have further periods: ${list}`;
    throw new QuorliteError('not-kept', text, { cause });
  }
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
