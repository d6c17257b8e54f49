/** Where an export gets a volume from: a node, or an archive. */

import { randomUUID } from 'node:crypto';
import path from 'node:path';

import { NodeDisk } from '../../../base/disk/node-disk.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { momentIn } from '../../../cluster/archive/choose.ts';
import { openStore } from '../../../cluster/archive/open-store.ts';
import { explained, openArchive } from '../../../cluster/archive/restore.ts';
import { parseKeys } from '../../../cluster/archive/sealed-store.ts';
import { isFolderDatabase } from '../../../cluster/catalog/names.ts';
import { momentFromArchive } from '../../../cluster/volume/past/from-archive.ts';
import { parsePastTime } from '../../../cluster/volume/past/from-history.ts';
import type { PastGroup } from '../../../cluster/volume/past/moment.ts';
import { piecesOfMoment } from '../../../cluster/volume/snapshot-bytes.ts';
import { LATEST, momentText, timeText } from '../../../database/history/moment.ts';
import { PageFile } from '../../../database/history/page-file.ts';
import { connectTo } from '../connect.ts';
import type { ExportOptions } from './commands.ts';

/** The volumes of a cluster or an archive. */
export interface ExportSource extends AsyncDisposable {
  volumes(): Promise<readonly string[]>;
  /** Returns the bytes of a snapshot. It may keep temporary files in `scratch`. */
  read(volume: string, scratch: string): Promise<AsyncIterable<Uint8Array>>;
}

/** Returns the volumes whose folders are among some databases. */
export function volumesIn(databases: readonly Pick<PastGroup, 'name' | 'settings'>[]): string[] {
  const folders = databases.filter(({ name }) => isFolderDatabase(name));
  return [...new Set(folders.flatMap(({ settings }) => settings.volume ?? []))];
}

/** Connects to the cluster. */
export async function clusterSource(
  options: ExportOptions,
  signal: AbortSignal,
): Promise<ExportSource> {
  const port = await connectTo(options);
  return {
    volumes: async () => volumesIn(await port.databases.list()),
    read: (volume) => port.volumeSnapshot(volume, options.at, signal),
    [Symbol.asyncDispose]: () => port[Symbol.asyncDispose](),
  };
}

/** Opens the archive. */
export async function archiveSource(
  { from, at, archiveKey }: ExportOptions & { readonly from: string },
  signal: AbortSignal,
): Promise<ExportSource> {
  const asked = at === null ? LATEST : { ...LATEST, clockMs: parsePastTime(at, Date.now()) };
  const reader = await openArchive({ store: openStore(from, signal), keys: parseKeys(archiveKey) });
  const volumes = volumesIn(Object.values(reader.manifest.databases));
  async function* read(volume: string, scratch: string): AsyncIterable<Uint8Array> {
    const makePages = (): PageFile =>
      new PageFile(new NodeDisk(), path.join(scratch, randomUUID()));
    using moment = await explained(
      `Cannot read the volume ${volume} as of ${momentText(asked)}`,
      () => {
        if (!volumes.includes(volume))
          throw new QuorliteError(
            'unknown-database',
            `the archive has these volumes: ${volumes.join(', ') || 'none'}`,
          );
        return momentFromArchive(
          { reader, makePages },
          volume,
          momentIn(reader, asked, Date.now()),
        );
      },
    );
    console.error(
      `${moment.warning ?? `The volume ${volume} is as of ${timeText(moment.clockMs)}`}.`,
    );
    yield* piecesOfMoment(moment);
  }
  return {
    volumes: () => Promise.resolve(volumes),
    read: (volume, scratch) => Promise.resolve(read(volume, scratch)),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
