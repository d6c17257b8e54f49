/** Reads an archive as `quorlite restore` and `quorlite volume export` do. No time passes. */

import { MemoryDisk } from '../../../src/base/disk/memory-disk.ts';
import { hasCode, messageOf, QuorliteError } from '../../../src/base/pure/errors.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import type { BranchId } from '../../../src/cluster/archive/branches/records.ts';
import { chooseByName, momentIn } from '../../../src/cluster/archive/choose.ts';
import { type ArchiveSource, openArchive } from '../../../src/cluster/archive/restore.ts';
import { rebuildExactly } from '../../../src/cluster/archive/salvage.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import { LATEST, type Moment } from '../../../src/database/history/moment.ts';
import { PageFile } from '../../../src/database/history/page-file.ts';
import { PAGE_BYTES } from '../../../src/sqlite/pages/base-file.ts';
import { toPlain } from '../../../src/sqlite/pages/first-page.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import { piecesOfMoment } from '../../../src/volume/past/snapshot-bytes.ts';
import { collect } from '../volume/restores.ts';
import type { World } from '../world.ts';
import { idsOfDatabase, idsOfExport, isVolume } from './contents.ts';
import type { Found, Reading, Survey } from './model.ts';
import type { Storage } from './storage.ts';

/** Reads the branches of the storage, each again only if it has changed. */
export class ArchiveReader {
  readonly #world: World;
  readonly #storage: Storage;
  readonly #known = new Map<BranchId, { signature: string; reading: Reading }>();

  constructor(world: World, storage: Storage) {
    this.#world = world;
    this.#storage = storage;
  }

  /** Reads the last state of every branch. */
  async survey(): Promise<Survey> {
    const archive = await Archive.open(this.#storage.access());
    const branches = new Map<BranchId, Reading>();
    for (const { id } of archive.branches) branches.set(id, await this.#lastOf(id));
    try {
      return { branches, present: archive.present.id };
    } catch (error) {
      if (!messageOf(error).includes('?branch=')) throw error;
      return { branches, present: null };
    }
  }

  /** Reads some names at a time, with `?branch=` in the URL. */
  async readAt(branch: BranchId, clockMs: number, names: Iterable<string>): Promise<Reading> {
    const nowMs = this.#world.clock.calendar();
    const asked = { ...LATEST, clockMs };
    const opening = openArchive(this.#storage.access(branch), { moment: asked, nowMs });
    const reader = await opening.catch(gapOf);
    if ('kind' in reader) return new Map(Array.from(names, (name) => [name, reader]));
    return await readNames({ reader, makePages }, momentIn(reader, asked, nowMs), names);
  }

  async #lastOf(branch: BranchId): Promise<Reading> {
    const signature = this.#storage.signatureOf(branch);
    const known = this.#known.get(branch);
    if (known?.signature === signature) return known.reading;
    const reader = await openArchive(this.#storage.access(branch));
    const living = Object.values(reader.manifest.databases).filter((row) => row.endedMs === null);
    const names = new Set(living.map((row) => volumeOf(row) ?? row.name));
    const reading = await readNames({ reader, makePages }, LATEST, names);
    // A state that comes from another branch can change with that.
    const isOwn = reading.values().every((found) => found.kind === 'state' && !found.isEarlier);
    if (isOwn) this.#known.set(branch, { signature, reading });
    else this.#world.count('branches: readings of an incomplete branch');
    return reading;
  }
}

function makePages(): PageFile {
  return new PageFile(new MemoryDisk(), '/pages');
}

async function readNames(
  source: ArchiveSource,
  moment: Moment,
  names: Iterable<string>,
): Promise<Reading> {
  const reading = new Map<string, Found>();
  for (const name of names) {
    const read = isVolume(name) ? readVolume : readDatabase;
    reading.set(name, await read(source, name, moment).catch(gapOf));
  }
  return reading;
}

async function readDatabase(source: ArchiveSource, name: string, moment: Moment): Promise<Found> {
  const choice = chooseByName(source.reader, name, moment);
  using pages = (await rebuildExactly(source, choice)).pages;
  const bytes = new Uint8Array(pages.pageCount * PAGE_BYTES);
  for (let page = 1; page <= pages.pageCount; page++)
    pages.read(page, bytes, (page - 1) * PAGE_BYTES);
  if (bytes.length > 0) toPlain(bytes, true);
  return { kind: 'state', ids: idsOfDatabase(bytes), isEarlier: choice.warning !== null };
}

async function readVolume(source: ArchiveSource, volume: string, moment: Moment): Promise<Found> {
  const names = Object.values(source.reader.manifest.databases).map(({ name }) => name);
  if (!names.includes(metadataDatabaseOf(volume)))
    throw new QuorliteError('unknown-database', 'the archive has no such volume');
  using found = await momentFromArchive(source, { volume, moment, only: [] });
  if (found.isDamaged) throw new QuorliteError('corrupt', String(found.warning));
  if (found.shortfall !== null) throw new QuorliteError('not-kept', found.shortfall);
  const ids = idsOfExport(await collect(piecesOfMoment(found)));
  return { kind: 'state', ids, isEarlier: found.warning !== null };
}

/** No object is ever damaged in these stories, so any other error ends the run. */
function gapOf(error: unknown): Found {
  if (!hasCode(error, 'not-kept') && !hasCode(error, 'unknown-database')) throw error;
  return { kind: 'gap', reason: messageOf(error) };
}
