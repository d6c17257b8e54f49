/** Lists, compares and reads the files of volumes, on any node with data. It pauses no holder. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { refuseIfSick } from '../../cluster/control/peers.ts';
import { Admission } from '../../cluster/history/admission.ts';
import { Pace } from '../../database/history/pace.ts';
import { noData } from '../../database/requests/no-data.ts';
import { restoreHeader } from '../core/sqlite-format.ts';
import { askedText, parseAskedMoment, parsePastTime } from '../past/asked-moment.ts';
import { pagesOf, type SnapshotDatabase } from '../past/snapshot-bytes.ts';
import type { VolumeUndos } from '../past/volume-undos.ts';
import type { VolumeParts } from '../tables/group.ts';
import { bytesOfName } from '../tables/metadata-schema.ts';
import {
  type FileChanges,
  type FileListing,
  PAGE_FILES_MAX,
  type VolumeTimeline,
} from './answers.ts';
import { diffFiles } from './diff.ts';
import { PastViews } from './past-views.ts';
import { presentView } from './present-view.ts';
import { parseSpelledPath, spell, unspell } from './spelling.ts';
import { volumeTimeline } from './timeline.ts';
import { fileKindOf, type FilePage, listFiles, noSuchPath, type VolumeView } from './view.ts';

/** Asks for a spelled path at a time or a log index. Null is the present. */
export interface BrowseRequest {
  readonly volume: string;
  readonly at: string | null;
  readonly path: string;
  readonly signal: AbortSignal;
}

/** `after` is empty, or the `next` of the previous page. */
export interface BrowsePageRequest extends BrowseRequest {
  readonly after: string;
  readonly limit: number;
}

/** The content of a file, and its spelled name. */
export interface FileDownload {
  readonly name: string;
  readonly pieces: AsyncIterable<Uint8Array>;
}

const NOT_FILES = { directory: 'a directory', link: 'a link', other: 'a special file' };

/** Each method throws a `QuorliteError` that names the volume, the time and this node. */
export class VolumeBrowser {
  readonly #parts: VolumeParts;
  readonly #undos: VolumeUndos;
  readonly #flushMappings: (volume: string) => Promise<void>;
  readonly #past: PastViews;
  readonly #listings = new Admission();
  /** A download lasts as long as its client likes, and must not hold up a listing. */
  readonly #downloads = new Admission();

  constructor(
    parts: VolumeParts,
    undos: VolumeUndos,
    flushMappings: (volume: string) => Promise<void>,
  ) {
    this.#flushMappings = flushMappings;
    this.#undos = undos;
    this.#parts = parts;
    this.#past = new PastViews(parts);
  }

  /** Lists the names of a directory that begin with `prefix`. */
  list(request: BrowsePageRequest, prefix: string): Promise<FileListing> {
    return this.#run(this.#listings, request, async (pace) => {
      const page = pageOf(request, pace);
      using view = await this.#viewOf(request);
      return await listFiles(view, page, unspell(prefix));
    });
  }

  /** Lists what has changed at and below a path since `at`. */
  diff(request: BrowsePageRequest & { readonly at: string }): Promise<FileChanges> {
    return this.#run(this.#listings, request, async (pace) => {
      const page = pageOf(request, pace);
      using before = await this.#viewOf(request);
      using now = await presentView(this.#parts, request.volume);
      return await diffFiles({ before, now }, page);
    });
  }

  /** Passes a file to `use`. Its blobs are pinned until that has settled. */
  withFile(request: BrowseRequest, use: (file: FileDownload) => Promise<void>): Promise<void> {
    return this.#run(this.#downloads, request, async (pace) => {
      const path = parseSpelledPath(request.path);
      if (request.at === null) await this.#flushMappings(request.volume);
      const blobs = this.#parts.node.blobs.ofVolume(request.volume);
      using pin = blobs.pins.pin();
      using view = await this.#viewOf(request);
      const entry = view.tree.find(path);
      if (entry === null) throw noSuchPath(path);
      const kind = fileKindOf(entry);
      if (kind !== 'file' && kind !== 'sqlite') {
        const text = `"${spell(path.join('/'))}" is ${NOT_FILES[kind]}`;
        throw new QuorliteError('invalid-request', `${text}. Name a file, or use an export`);
      }
      const refs = () => view.tree.extents(entry).map(({ ref }) => ref);
      await pin.keepOnly(refs(), pace);
      using database = entry.token === null ? null : await view.open(entry.token);
      // A missing blob then fails the request before its answer begins.
      await blobs.fetchAll(refs());
      const content =
        database === null ? view.tree.contents(entry, blobs) : fileOf(database, entry.header);
      const pieces = paced(content, pace);
      try {
        await use({ name: spell(entry.name), pieces });
      } finally {
        // A client can leave during a read, which must end before the view does.
        await pieces.return(undefined);
      }
    });
  }

  /** Counts the transactions from `since` up to `to`. Either may be empty. */
  timeline(
    request: Pick<BrowseRequest, 'volume' | 'signal'>,
    { since, to }: { readonly since: string; readonly to: string },
  ): Promise<VolumeTimeline> {
    return this.#run(this.#listings, { ...request, at: null }, (pace) => {
      const fromMs = since === '' ? 0 : parsePastTime(since, this.#parts.clock.calendar());
      const toMs = to === '' ? Infinity : parsePastTime(to, Infinity);
      const parts = { ...this.#parts, volumeUndos: this.#undos };
      return volumeTimeline(parts, request.volume, { fromMs, toMs, pace });
    });
  }

  #viewOf({ volume, at, signal }: BrowseRequest): Promise<VolumeView> {
    if (at === null) return presentView(this.#parts, volume);
    return this.#past.open(volume, parseAskedMoment(at, this.#parts.clock.calendar()), signal);
  }

  async #run<T>(
    admission: Admission,
    { volume, at, signal }: Omit<BrowseRequest, 'path'>,
    work: (pace: Pace) => Promise<T>,
  ): Promise<T> {
    const { clock, node } = this.#parts;
    if (node.isWitness) throw noData(null);
    const time = at === null ? '' : ` as of ${askedText(parseAskedMoment(at, clock.calendar()))}`;
    try {
      refuseIfSick(node);
      return await admission.run(signal, () => work(new Pace(clock, signal)));
    } catch (cause) {
      const { code, message } = QuorliteError.from(cause, 'disk');
      const text = `Cannot read the volume ${volume}${time} on node ${node.id}`;
      throw new QuorliteError(code, `${text}: ${message}`, { cause });
    }
  }
}

function pageOf({ path, after, limit }: BrowsePageRequest, pace: Pace): FilePage {
  if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_FILES_MAX)
    throw new QuorliteError('invalid-request', `"limit" must be from 1 to ${PAGE_FILES_MAX}`);
  return { path: parseSpelledPath(path), after: parseSpelledPath(after), limit, pace };
}

/** Yields the pages of a database, with the bytes of the header that only its inode has. */
function* fileOf(database: SnapshotDatabase, header: string): Generator<Uint8Array> {
  let isFirst = true;
  for (const piece of pagesOf(database)) {
    if (isFirst) restoreHeader(piece, bytesOfName(header));
    isFirst = false;
    yield piece;
  }
}

async function* paced(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  pace: Pace,
): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    yield piece;
    if (pace.isDue) await pace.pause();
  }
}
