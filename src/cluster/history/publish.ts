import { finished } from '../../base/disk/task.ts';
import type { Point } from '../../database/history/block.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { newMark } from '../../database/state/import.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { writeCopy } from '../../sqlite/pages/copy.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { after, type LoadParts } from '../catalog/loads.ts';
import type { DatabaseRecord } from '../catalog/records.ts';

/** A rebuilt state that becomes a database. */
export interface Publication {
  readonly name: string;
  readonly pages: PageFile;
  readonly point: Point;
  /** A patch for the settings of the database that is replaced, or for none. */
  readonly settings: Partial<DatabaseSettings>;
  /** Throws unless the name may be taken from `old`, which is null if no database has it. */
  readonly check: (old: DatabaseRecord | null) => void;
}

/** Creates or replaces a database, as a load does. Returns it, and the index at which it begins. */
export async function publish(
  { agent, node, clock, operations }: LoadParts,
  { name, pages, point, settings, check }: Publication,
): Promise<{ made: DatabaseRecord | null; index: number }> {
  let index = 1;
  node.opened.checkFreeSpace(pages.pageCount * PAGE_BYTES);
  const made = await operations.run([name], false, async () => {
    const named = agent.named.get(name);
    const old = named?.record ?? null;
    check(old);
    const isForced = named !== undefined && (await operations.mustForce(named, false));
    index = named === undefined ? 1 : (await after(named, isForced)).index;
    const mark = newMark(clock, { index, settings: point.settings });
    const write = async (path: string): Promise<number> =>
      (await finished(writeCopy({ disk: node.uploads.disk, clock, path }, pages, mark))).index;
    const copy = { like: old?.id ?? null, patch: settings, write };
    return { kind: 'load', old, name, isForced, copy };
  });
  return { made, index };
}

/** Returns the settings for a new group, without the positions that belong to the old one. */
export function settingsAnew({ stored }: DatabaseRecord): Partial<DatabaseSettings> {
  const settings = JSON.parse(stored) as {
    sinks?: Record<string, { position?: string }>;
    chain?: { restartEpoch?: number };
  };
  for (const sink of Object.values(settings.sinks ?? {})) delete sink.position;
  delete settings.chain?.restartEpoch;
  return settings;
}
