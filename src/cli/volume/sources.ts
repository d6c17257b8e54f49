/** Where an export gets a volume from: a node, or an archive. */

import { randomUUID } from 'node:crypto';
import path from 'node:path';

import { NodeDisk } from '../../base/disk/node-disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { sh } from '../../base/pure/sh.ts';
import { stderr } from '../../base/system/stdio.ts';
import { lineOf } from '../../cluster/archive/branches/records.ts';
import { momentBeforeDamage } from '../../cluster/archive/choose.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import { explained, readingArchive } from '../../cluster/archive/restore.ts';
import { isMetadataDatabase, metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { LATEST, momentText, timeText } from '../../database/history/moment.ts';
import { PageFile } from '../../database/history/page-file.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { rowsSetIn } from '../../sqlite/request/volume-settings.ts';
import { volumeNamed } from '../../volume/core/claim-name.ts';
import { metadataMomentOf, parseAskedMoment } from '../../volume/past/asked-moment.ts';
import { momentFromArchive } from '../../volume/past/from-archive.ts';
import { piecesOfMoment } from '../../volume/past/snapshot-bytes.ts';
import { volumeSettingsOf } from '../../volume/service/manage/settings.ts';
import type { VolumePath } from '../../volume/tables/volume-path.ts';
import { connectToAll } from '../connect.ts';
import { openGivenArchive } from '../machine/archive.ts';
import { sizeText } from '../options/value.ts';
import { claimsIn, resolveVolume } from './claims.ts';
import type { ExportOptions } from './options.ts';

/** The volumes of a cluster or an archive. */
export interface ExportSource extends AsyncDisposable {
  volumes(): Promise<readonly string[]>;
  /** Returns the volume that a name or a claim means. */
  resolve(name: string): Promise<string> | string;
  /** Returns the bytes of a snapshot. It may keep temporary files in `scratch`. */
  read(volume: string, scratch: string): Promise<AsyncIterable<Uint8Array>>;
}

/** Returns the finished volumes whose folders are among some databases. */
export function volumesIn(
  databases: readonly { readonly name: string; readonly settings: Partial<DatabaseSettings> }[],
): string[] {
  const folders = databases.filter(
    ({ name, settings }) => isMetadataDatabase(name) && settings.attached?.unfinished !== true,
  );
  return [...new Set(folders.flatMap(({ settings }) => settings.volume ?? []))];
}

/** Returns the volume of a command that names none. @throws {QuorliteError} `configuration` */
export function onlyVolume(volumes: readonly string[], verb: string): string {
  const [first, second] = volumes;
  if (first !== undefined && second === undefined) return first;
  const reason =
    first === undefined ? 'there is none' : `name one before the path: ${volumes.join(', ')}`;
  throw new QuorliteError('configuration', `Cannot ${verb} a volume: ${reason}`);
}

/** Connects to the cluster. */
export async function clusterSource(
  options: ExportOptions,
  signal: AbortSignal,
): Promise<ExportSource> {
  const port = await connectToAll(options);
  return {
    volumes: async () => volumesIn(await port.databases.list()),
    resolve: (name) => resolveVolume(port, name),
    read: (volume) => port.volumeSnapshot(volume, options, signal),
    [Symbol.asyncDispose]: () => port[Symbol.asyncDispose](),
  };
}

/** Opens the archive. */
export async function archiveSource(
  options: ExportOptions & { readonly from: string; readonly only: VolumePath },
  signal: AbortSignal,
): Promise<ExportSource> {
  const { from, at, archiveKey, only, allowEarlier } = options;
  const asked = at === null ? LATEST : metadataMomentOf(parseAskedMoment(at, Date.now()));
  const commandFor = (url: string): string => sh`--from ${url}`;
  const archive = await openGivenArchive({ url: from, key: archiveKey }, signal, commandFor);
  const line = await readingArchive(archive.access, () =>
    lineOf(archive.branches, archive.present),
  );
  const databases = line
    .toReversed()
    .flatMap(({ manifest }) => Object.values(manifest?.databases ?? {}));
  const volumes = volumesIn(databases);
  async function* read(volume: string, scratch: string): AsyncIterable<Uint8Array> {
    const makePages = (): PageFile =>
      new PageFile(new NodeDisk(), path.join(scratch, randomUUID()));
    const attempt = `Cannot read the volume ${volume} as of ${momentText(asked)}`;
    using moment = await explained(attempt, async () => {
      if (!volumes.includes(volume))
        throw new QuorliteError(
          'unknown-database',
          `the archive has these volumes: ${volumes.join(', ') || 'none'}`,
        );
      const name = metadataDatabaseOf(volume);
      const reader = await archive.read({ moment: asked, name, nowMs: Date.now() });
      if (asked.clockMs === Infinity && reader !== archive.present.reader)
        stderr.line(`This is the volume ${volume} of an earlier cluster.`);
      const consent = { nowMs: Date.now(), allowsEarlier: allowEarlier, option: '--allow-earlier' };
      const placed = momentBeforeDamage(reader, asked, consent);
      if (placed.warning !== null) stderr.line(`${placed.warning}.`);
      return momentFromArchive(
        { reader, makePages },
        { volume, only, moment: { ...asked, ...placed.moment } },
      );
    });
    if (moment.isDamaged && !allowEarlier) {
      const offer = `To take the volume as of ${timeText(moment.clockMs)}, add --allow-earlier`;
      throw new QuorliteError('corrupt', `${attempt}: ${moment.lack}. ${offer}`);
    }
    if (moment.shortfall !== null && !allowEarlier) {
      const remedy = 'To take that moment, add --allow-earlier. To get other files, give --path';
      throw new QuorliteError('not-kept', `${attempt}: ${moment.shortfall}. ${remedy}`);
    }
    stderr.line(
      `${moment.warning ?? `The volume ${volume} is as of ${timeText(moment.clockMs)}`}.`,
    );
    if (only.length === 0) reportSettings(volume, moment.metadata.group.settings);
    // The export names the file that it leaves out, but does not learn the cause.
    const rebuild: typeof moment.rebuild = (file) =>
      moment.rebuild(file).catch((error: unknown) => {
        stderr.line(`Cannot restore the database ${file.group.name}: ${damageOf(error)}.`);
        throw error;
      });
    yield* piecesOfMoment({ ...moment, rebuild });
  }
  return {
    volumes: () => Promise.resolve(volumes),
    resolve: (name) => volumeNamed(name, claimsIn(databases), 'archived volume'),
    read: (volume, scratch) => Promise.resolve(read(volume, scratch)),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}

/** A folder cannot carry them, and no other command shows those of an archive. */
function reportSettings(volume: string, settings: Partial<DatabaseSettings>): void {
  const values = volumeSettingsOf(settings);
  const flags = rowsSetIn(values).map(({ name, flag, type }) => {
    const text = type.kind === 'size' ? sizeText(Number(values[name])) : type.toText(values[name]);
    return [flag, text] as const;
  });
  if (flags.length === 0) return;
  const command = sh`quorlite volume set ${volume} ${new Map(flags)}`;
  stderr.line(`To give a new volume its settings: ${command}`);
}
