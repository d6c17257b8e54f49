/** Compares a surviving node with the archive of its cluster. */

import { setTimeout } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import { sh } from '../../base/pure/sh.ts';
import { Archive } from '../../cluster/archive/branches/archive.ts';
import { readBranch } from '../../cluster/archive/branches/read.ts';
import { parseKeys } from '../../cluster/archive/encrypted-store.ts';
import { openStore } from '../../cluster/archive/open-store.ts';
import { readingArchive } from '../../cluster/archive/restore.ts';
import type { Survivor } from '../../cluster/databases/survivor.ts';
import { planWithArchive } from '../../node/recovery/archive-plan.ts';
import type { Planned, Planner } from '../../node/recovery/plan.ts';
import type { RecoverOptions } from './options.ts';

/** `writtenMs` is the archive's last write. `successor` has replaced the node's cluster. */
export type ArchiveCheck =
  | { readonly kind: 'none' }
  /** The archive has only the cluster that the node's has replaced. */
  | { readonly kind: 'predecessor'; readonly url: string }
  | {
      readonly kind: 'unchecked';
      readonly url: string;
      readonly reason: string;
      readonly successor?: ClusterId | null;
    }
  | {
      readonly kind: 'compared';
      readonly url: string;
      readonly writtenMs: number;
      /** Whether a node has written to it during the check. */
      readonly isGrowing: boolean;
      readonly planned: Planned;
      readonly successor?: ClusterId | null;
    };

const FILE = 'file://';

/** An archive that was written so recently is watched for two uploads of a busy cluster. */
const RECENT_MS = 10_000;
const WATCH_MS = 2000;

/** Reads the archive that is given, or else the directory that the node's catalog names. */
export async function checkArchive(
  survivor: Survivor,
  planner: Pick<Planner, 'withArchive'>,
  { archive, archiveKey }: RecoverOptions,
): Promise<ArchiveCheck> {
  const { archivePlace } = survivor;
  const isDirectory = archivePlace?.startsWith(FILE) === true;
  const given =
    archive ?? (isDirectory ? pathToFileURL(archivePlace.slice(FILE.length)).href : null);
  if (given === null) {
    // The catalog has no endpoint, and the default one may be another provider's.
    const reason = 'The node knows only the name of its bucket';
    return archivePlace === null
      ? { kind: 'none' }
      : { kind: 'unchecked', url: archivePlace, reason };
  }
  const keys = parseKeys(archiveKey);
  const requests = new AbortController();
  const store = openStore(given, requests.signal);
  const { place: url } = store;
  try {
    const access = { store, keys, url: given };
    const commandFor = (chosen: string): string => sh`--archive ${chosen}`;
    const opened = await readingArchive(access, () => Archive.open(access, commandFor));
    const plan = await planWithArchive(survivor, planner, opened);
    const { branch, reader, planned, successor } = plan;
    const { manifest, damage, newest } = reader;
    if (planned === null && plan.isBeforeOwn) return { kind: 'predecessor', url };
    if (planned === null) {
      const reason = `The node does not know its writer, the cluster ${manifest.cluster}`;
      return { kind: 'unchecked', url, reason, successor };
    }
    if (damage !== null && planned.newer.length === 0)
      return { kind: 'unchecked', url, reason: damage, successor };
    const isRecent = Date.now() - manifest.timeMs < RECENT_MS;
    if (isRecent) await setTimeout(WATCH_MS);
    const isGrowing = isRecent && (await readBranch(access, branch)).newest > newest;
    return { kind: 'compared', url, writtenMs: manifest.timeMs, isGrowing, planned, successor };
  } catch (error) {
    if (!(error instanceof QuorliteError)) throw error;
    if (error.code === 'disk-full') throw withoutRoom(error);
    return { kind: 'unchecked', url, reason: messageOf(error) };
  } finally {
    requests.abort();
  }
}

/** An archive that counted as unreadable would make the operator give it up. */
function withoutRoom(cause: QuorliteError): QuorliteError {
  const text = 'Cannot recover this node: the comparison with the archive needs room';
  const remedy = 'Free some space. Nothing has changed';
  return new QuorliteError('disk-full', `${text}: ${cause.message}. ${remedy}`, { cause });
}
