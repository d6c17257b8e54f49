/** Asks the archive for the past of names, as `quorlite restore` and `--restore-at` do. */

import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import { readerOf } from '../../../src/cluster/archive/branches/read.ts';
import { changeTo } from '../../../src/cluster/archive/catalog-changes.ts';
import { chooseAll, chooseByName, momentIn } from '../../../src/cluster/archive/choose.ts';
import { groupsIn } from '../../../src/cluster/archive/holders.ts';
import type { Reader } from '../../../src/cluster/archive/reader.ts';
import { openArchive } from '../../../src/cluster/archive/restore.ts';
import { LATEST, type Moment, parseMoment } from '../../../src/database/history/moment.ts';
import type { Answer } from '../cluster.ts';
import { checkLag } from '../lacks.ts';
import type { Running } from '../machine.ts';
import { rowsOf } from '../other-branches.ts';
import { judge } from './judge.ts';
import { type Mark, type Promised, textOf } from './model.ts';
import type { Owner } from './owner.ts';
import type { Era, Setting } from './setting.ts';

/** The archive may need this long after the faults. */
const CATCH_UP_MS = 40_000;

/** Waits until the archive has the present contents of all owners, who must rest meanwhile. */
export async function awaitArchive(setting: Setting, owners: readonly Owner[]): Promise<void> {
  const { world, bucket } = setting.cluster;
  const beganMs = world.now;
  const lack = async (): Promise<string | null> => {
    const [writer] = bucket.writers;
    if (writer?.isHealthy !== true || writer.lagMs > 1500)
      return `its writer says ${JSON.stringify(writer)}`;
    const reader = await bucket.read();
    const isCalmSince = (sinceMs: number): boolean => setting.isCalmSince(sinceMs);
    checkLag(world, setting.states, reader.manifest, { lagMs: writer.lagMs, isCalmSince });
    for (const owner of owners.filter(({ unsure }) => unsure === null)) {
      const found = await attempt(() => contentsOf(owner, null));
      const [got, wanted] = [
        found.kind === 'done' ? found.value : JSON.stringify(found),
        textOf(owner.model.contents),
      ];
      if (got !== wanted) return `it has ${got} instead of ${wanted}`;
    }
    return null;
  };
  // The contents may be equal by chance, before the writer has even noticed the last changes.
  await world.sleep(3000);
  const complaint = await world.eventually(CATCH_UP_MS, lack);
  world.violate('archive', complaint && `the archive does not catch up: ${complaint}`);
  (setting.eras.at(-1) as Era).archivedMs = beganMs;
}

/** Checks each name of an owner at a mark, alone and as a part of its cluster. */
export async function checkArchivedMark(owner: Owner, mark: Mark): Promise<void> {
  const { setting, model } = owner;
  const { world } = setting.cluster;
  const common = { invariant: 'moments', mark, beganMs: world.now } as const;
  const excuse = excuseFor(setting, mark);
  const mayBeEarlier = !setting.isArchived(mark);
  for (const name of owner.names) {
    // A database of a later cluster is not the one that had another name in an earlier cluster.
    const rows =
      mark.era === setting.era ? model.rowsAt(name, mark) : mark.contents.get(name)?.rows;
    if (rows === undefined) continue;
    const answer = await attempt(async () => {
      const { reader, moment } = await openAt(owner, mark, name);
      return await rowsOf(reader, chooseByName(reader, name, moment));
    });
    const what = `the archive's ${name} at ${mark.time}`;
    const promised: Promised = {
      rows,
      excuse,
      mayBeEarlier: mayBeEarlier || isExpired(setting, mark),
    };
    judge(setting, model, { ...common, kind: 'archive by time', what, promised }, answer);
  }
  if (mayBeEarlier || isExpired(setting, mark)) return;
  const found = await attempt(() => contentsOf(owner, mark));
  const what = `the archive's cluster at ${mark.time}`;
  const promised = { rows: [], excuse, mayBeEarlier };
  const question = { ...common, kind: 'archived cluster', what, promised };
  if (found.kind !== 'done') judge(setting, model, question, found);
  else if (found.value === textOf(mark.contents))
    world.count('archived cluster: right names and rows');
  else world.violate('moments', `${what} has ${found.value} instead of ${textOf(mark.contents)}`);
}

/** Had release 0.3 written the archive so far, the first turn of this one would move no name. */
export async function checkUpgrade({ cluster, states }: Setting): Promise<void> {
  const { world, bucket } = cluster;
  const { manifest } = await bucket.read();
  const databases = Object.fromEntries(
    Object.entries(manifest.databases).map(([key, { namedMs: _at, order: _order, ...rest }]) => [
      key,
      rest,
    ]),
  );
  const { catalog } = states.partsOf(cluster.members[0]?.running as Running).agent;
  const old = { ...manifest, databases };
  const change = changeTo(old, {
    cluster: manifest.cluster ?? '',
    catalog,
    matched: null,
    names: new Map(),
    leftOut: new Set(),
    start: manifest.takenMs === 0 ? null : { sinceMs: manifest.takenMs, lastRow: Infinity },
    inherited: new Map(),
    timeMs: manifest.timeMs,
    isOld: () => false,
  });
  const [before, after] = [databases, { ...databases, ...change.databases }].map((one) =>
    JSON.stringify(groupsIn({ ...old, databases: one }).map(({ key, namedMs }) => [key, namedMs])),
  );
  world.count('upgrades of the archive judged');
  if (before !== after) world.violate('moments', `an upgrade turns ${before} into ${after}`);
}

/** Had this cluster been lost before it uploaded a copy, the next one could still be restored. */
export async function checkEarlyLoss({ cluster }: Setting): Promise<void> {
  const { world, bucket } = cluster;
  const archive = await Archive.open(bucket.access);
  const { manifest } = readerOf(archive.present);
  if (manifest.takenMs === 0) return;
  for (const branch of archive.branches) {
    const databases = branch.manifest?.databases ?? {};
    for (const [key, one] of Object.entries(databases))
      if (branch.manifest === manifest) databases[key] = { ...one, spans: [] };
      // As after a restore to a time before its drop, an inherited database has no earlier copy.
      else if (one.name === 'steady') Reflect.deleteProperty(databases, key);
  }
  const answer = await attempt(async () => chooseAll(await archive.read(), LATEST));
  world.count(`cluster lost before its first copies: ${answer.kind}`);
  // The earlier cluster may have expired by now.
  if (answer.kind === 'refused' && !answer.message.includes('has no database'))
    world.violate('restored', `without the first copies: ${answer.message}`);
}

function excuseFor(setting: Setting, mark: Mark): string | null {
  if (!setting.isArchived(mark)) return 'not uploaded';
  if (isExpired(setting, mark)) return 'too old';
  return setting.cluster.bucket.gaps > 0 ? 'a gap was reported' : null;
}

/** Whether a mark may have left the retention. */
export function isExpired({ cluster }: Setting, { atMs }: Pick<Mark, 'atMs'>): boolean {
  const { archiveRetentionMs = Infinity } = cluster.bucket.settings;
  return cluster.world.now - atMs > archiveRetentionMs - 1000;
}

/** Describes what a cluster that is restored to a mark, or to the last state, has of an owner. */
async function contentsOf(owner: Owner, mark: Mark | null): Promise<string> {
  const { names } = owner;
  const { reader, moment } = await openAt(owner, mark);
  const { databases, warnings } = chooseAll(reader, moment);
  const contents = new Map<string, { rows: readonly number[] }>();
  for (const [name, choice] of databases)
    if (names.includes(name)) contents.set(name, { rows: await rowsOf(reader, choice) });
  // No node may be sure of any state of a database that was ended by force. The restore says so.
  for (const [name, content] of mark !== null && owner.forcedMs >= mark.atMs ? mark.contents : [])
    if (warnings.some((text) => text.includes(` ${name} is left out`))) contents.set(name, content);
  return textOf(contents);
}

/** Opens the branch that has served at a mark, or the present one. */
async function openAt(
  { setting }: Owner,
  mark: Mark | null,
  name?: string,
): Promise<{ reader: Reader; moment: Moment }> {
  const { world, bucket } = setting.cluster;
  const nowMs = world.clock.calendar();
  const moment = mark === null ? LATEST : parseMoment(mark.time);
  const reader = await openArchive(bucket.access, { moment, name, nowMs });
  return { reader, moment: momentIn(reader, moment, nowMs) };
}

async function attempt<T>(run: () => Promise<T>): Promise<Answer<T>> {
  try {
    return { kind: 'done', value: await run() };
  } catch (error) {
    if (!(error instanceof QuorliteError)) throw error;
    return { kind: 'refused', code: error.code, message: error.message };
  }
}
