import {
  companionWarning,
  type FileChanges,
  type FileListing,
} from '../../src/volume/browse/answers.ts';
import type { VolumesStatus } from '../../src/volume/service/reports.ts';
import { download, fetchJson } from './http.ts';

/** A path of a volume at a time. An empty time is the present. */
export interface VolumePlace {
  readonly volume: string;
  readonly at: string;
  readonly path: string;
}

/** The number of files or changes that the console shows at a time. */
const PAGE_ROWS = 100;

/** Fetches the state of all volumes. */
export function fetchVolumes(signal: AbortSignal): Promise<VolumesStatus> {
  return fetchJson('/volumes', { signal });
}

/** Returns the route of a part of a volume. */
export function partOf(volume: string, part: string): string {
  return `/volumes/${encodeURIComponent(volume)}/${part}`;
}

/** Fetches a page of a directory. */
export function fetchFiles(
  place: VolumePlace,
  page: { readonly after: string; readonly prefix: string },
  signal: AbortSignal,
): Promise<FileListing> {
  const query = { ...queryOf(place), ...page, limit: String(PAGE_ROWS) };
  return fetchJson(partOf(place.volume, 'files'), { query, signal });
}

/** Fetches a full page of changes. In a large volume, that takes several requests. */
export async function fetchFileChanges(
  place: VolumePlace,
  after: string,
  signal: AbortSignal,
): Promise<FileChanges> {
  let found: FileChanges = { changes: [], next: after };
  while (found.next !== null && found.changes.length < PAGE_ROWS) {
    const limit = String(PAGE_ROWS - found.changes.length);
    const query = { ...queryOf(place), after: found.next, limit };
    const more: FileChanges = await fetchJson(partOf(place.volume, 'diff'), { query, signal });
    found = { ...more, changes: [...found.changes, ...more.changes] };
  }
  return found;
}

/** Downloads a whole file. The warning names another file that it needs. */
export async function fetchFile(
  place: VolumePlace,
  signal: AbortSignal,
  onBytes: (bytes: number) => void,
): Promise<{ readonly blob: Blob; readonly warning: string | null }> {
  const warning = companionWarning(await fetchFiles(place, { after: '', prefix: '' }, signal));
  const call = { query: queryOf(place), signal };
  return { blob: await download(partOf(place.volume, 'file'), call, onBytes), warning };
}

function queryOf({ at, path }: VolumePlace): Record<string, string> {
  return at === '' ? { path } : { at, path };
}
