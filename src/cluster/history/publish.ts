import type { PageFile } from '../../database/history/page-file.ts';
import type { Rebuilt } from '../../database/history/replay.ts';
import { drawDigits } from '../../database/open.ts';
import { DIGEST_BYTES } from '../../database/state/entry.ts';
import { newMark, type Start } from '../../database/state/import.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { Named } from '../control/agent.ts';
import type { Operations, Request } from '../control/operations.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import type { Content } from '../control/staging.ts';
import { farAbove, INDEX_GAP } from '../local/log-indexes.ts';
import type { Undos } from './undos.ts';

/** The parts of a node that a load uses. */
export type LoadParts = Parts & { readonly operations: Operations; readonly undos: Undos };

/** A rebuilt state that becomes a database. */
export interface Publication {
  readonly name: string;
  readonly pages: Pick<PageFile, 'pageCount' | 'publish'>;
  readonly point: Pick<Rebuilt, 'settings' | 'replies' | 'ancestry'>;
  /** A patch for the settings of the database that is replaced, or for none. */
  readonly settings: Partial<DatabaseSettings>;
  /** Throws unless the name may be taken from `old`, which is null if no database has it. */
  readonly check: (old: DatabaseRecord | null) => Promise<void> | void;
  /** The highest log index that the name is known to have had in a database that is gone, or 0. */
  readonly lastIndex: Index;
  /** Where the new log begins, if the caller was the only writer and so knows the old one's end. */
  readonly begins?: Index | undefined;
  /** What is special about the operation. It is a load otherwise. */
  readonly operation: Partial<
    Pick<Request, 'kind' | 'revived' | 'decideWithOthers' | 'endsLeftOut'>
  > &
    Pick<Content, 'confirm' | 'caller' | 'room'>;
}

/** Creates or replaces a database, as a load does. Returns it, and the index at which it begins. */
export async function publish(
  parts: LoadParts,
  { name, pages, point, settings, check, lastIndex, begins, operation }: Publication,
): Promise<{ made: DatabaseRecord | null; index: number }> {
  const { agent, node, clock, operations } = parts;
  const { kind = 'load', revived, decideWithOthers, endsLeftOut, ...confirming } = operation;
  const { settings: pragmas, replies, ancestry } = point;
  let index = 0;
  const made = await operations.run([name], false, async () => {
    const named = agent.named.get(name);
    const old = named?.record ?? null;
    await check(old);
    const isForced = named !== undefined && (await operations.mustForce(named, false));
    const start = await after(parts, named, isForced);
    index = begins ?? (lastIndex === 0 ? start.index : farAbove(lastIndex, parts.random));
    const mark = newMark(clock, { ...start, index, settings: pragmas, replies, ancestry });
    const write = async (path: string): Promise<number> => {
      await pages.publish({ disk: node.uploads.disk, clock, path }, mark);
      return mark.index;
    };
    const bytes = pages.pageCount * PAGE_BYTES;
    const copy = { like: old?.id ?? null, patch: settings, write, bytes, ...confirming };
    return { kind, old, name, isForced, revived, copy, decideWithOthers, endsLeftOut };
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

/** Returns the start of content that replaces `named`, or that gets a free name. */
export async function after(
  { random, node }: Parts,
  named: Named | undefined,
  isForced: boolean,
): Promise<Start> {
  const digest = drawDigits(node.thresholds, DIGEST_BYTES);
  if (named === undefined) return { index: farAbove(0, random), settings: 0, digest };
  const { held, record } = named;
  return held.use(async (database) => {
    if (!isForced) await database.caughtUp(STEP_MS);
    // The file may be a backup that has the effects of these requests.
    const replies = await database.replies().catch((error: unknown) => {
      if (isForced) return undefined;
      throw error;
    });
    const last = Math.max(database.status().lastIndex, record.begins);
    // The first load of a new cluster may bring the content of a lost one. And this node may have
    // no log of a database whose nodes are lost.
    const isUnknown = record.begins === 0 || (isForced && record.placement !== null);
    const index = isUnknown ? farAbove(last, random) : last + INDEX_GAP;
    return { index, settings: database.pragmas, replies, digest };
  });
}
