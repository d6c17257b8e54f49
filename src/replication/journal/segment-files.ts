import type { Disk } from '../../base/disk/disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { RESTORE_OR_REJOIN } from './report.ts';
import {
  checkIdentity,
  decodeSegmentHeader,
  type Identity,
  isUnused,
  type OpenSegment,
  type SegmentHeader,
  segmentName,
  segmentSeq,
} from './segment.ts';

/** A segment file found at startup. */
export interface SegmentFile {
  readonly name: string;
  readonly header: SegmentHeader;
}

/** All segment files found in the journal directory at startup. */
export interface SegmentFiles {
  /** Segments that have been written to, consecutively numbered, oldest first. */
  readonly used: readonly SegmentFile[];
  /** Preallocated empty segments, whose numbers follow those of the used ones. */
  readonly spares: readonly SegmentFile[];
}

/** Whether a directory contains any segment file. */
export function hasSegments(disk: Disk, directory: string): boolean {
  return disk.list(directory).some((name) => segmentSeq(name) !== null);
}

/**
 * Lists the segment files in a journal directory, both those with data and the preallocated empty
 * ones. Deletes leftover `.tmp` files.
 *
 * @throws {QuorliteError} `corrupt` if a segment is missing, has the wrong size, or has a damaged
 * header; `wrong-version` if its format is not supported; `wrong-incarnation` if it belongs to
 * another node or data directory
 */
export function findSegments(disk: Disk, directory: string, identity: Identity): SegmentFiles {
  const seqs: number[] = [];
  for (const name of disk.list(directory)) {
    if (name.endsWith('.tmp')) disk.remove(`${directory}/${name}`);
    const seq = segmentSeq(name);
    if (seq !== null) seqs.push(seq);
  }
  seqs.sort((left, right) => left - right);
  const spares: SegmentFile[] = [];
  while (seqs.length > 0) {
    const name = segmentName(seqs.at(-1) ?? 0);
    const bytes = disk.readAll(`${directory}/${name}`);
    if (!isUnused(bytes)) break;
    const header = wholeHeader(bytes, seqs.pop() ?? 0);
    if (header === null) disk.remove(`${directory}/${name}`);
    else {
      checkIdentity(`${directory}/${name}`, header.identity, identity);
      spares.unshift({ name, header });
    }
  }
  const used = seqs.map((seq) => readUsed(disk, { directory, seq, identity }));
  checkNumbers(directory, used);
  return { used, spares: consecutiveSpares(disk, { directory, used, spares }) };
}

/** Deletes the last spare, whose room is free on return. Returns false if there is none. */
export function freeLastSpare(disk: Disk, directory: string, identity: Identity): boolean {
  if (!disk.exists(directory)) return false;
  const spare = findSegments(disk, directory, identity).spares.at(-1);
  if (spare === undefined) return false;
  const { file } = openSegment(disk, directory, spare);
  try {
    disk.remove(`${directory}/${spare.name}`);
    disk.syncDirectory(directory);
    // A deletion alone frees a large file in the background.
    file.truncate?.(0);
  } finally {
    file.close();
  }
  return true;
}

/** Opens a segment for writing. */
export function openSegment(disk: Disk, directory: string, segment: SegmentFile): OpenSegment {
  const { seq, bytes, salt } = segment.header;
  return { seq, bytes, salt, file: disk.open(`${directory}/${segment.name}`, 'existing') };
}

function readUsed(
  disk: Disk,
  place: { readonly directory: string; readonly seq: number; readonly identity: Identity },
): SegmentFile {
  const name = segmentName(place.seq);
  const path = `${place.directory}/${name}`;
  const bytes = disk.readAll(path);
  const header = decodeSegmentHeader(bytes);
  if (header === null || header.seq !== place.seq) {
    throw refuse(path, 'its header is damaged');
  }
  checkIdentity(path, header.identity, place.identity);
  if (header.bytes !== bytes.length) {
    throw refuse(path, `it has ${bytes.length} bytes instead of ${header.bytes}`);
  }
  return { name, header };
}

function wholeHeader(bytes: Uint8Array, seq: number): SegmentHeader | null {
  const header = decodeSegmentHeader(bytes);
  return header !== null && header.seq === seq && header.bytes === bytes.length ? header : null;
}

function checkNumbers(directory: string, used: readonly SegmentFile[]): void {
  for (const [at, { header }] of used.entries()) {
    const expected = (used[0]?.header.seq ?? 0) + at;
    if (header.seq !== expected) {
      throw refuse(
        `${directory}/${segmentName(expected)}`,
        'it is missing, but later segments exist',
      );
    }
  }
}

/**
 * Returns the spares (preallocated empty segments) that are numbered consecutively after the last
 * used segment. Deletes all other spares.
 */
function consecutiveSpares(
  disk: Disk,
  found: {
    readonly directory: string;
    readonly used: readonly SegmentFile[];
    readonly spares: readonly SegmentFile[];
  },
): SegmentFile[] {
  const lastUsed = found.used.at(-1)?.header.seq ?? null;
  let expected = lastUsed === null ? (found.spares[0]?.header.seq ?? 1) : lastUsed + 1;
  const kept: SegmentFile[] = [];
  for (const spare of found.spares) {
    if (spare.header.seq === expected) {
      kept.push(spare);
      expected++;
    } else disk.remove(`${found.directory}/${spare.name}`);
  }
  return kept;
}

function refuse(path: string, what: string): QuorliteError {
  return new QuorliteError(
    'corrupt',
    `Cannot read journal segment ${path}: ${what}. ` +
      `A crash cannot cause such damage, so it is not repaired automatically. ${RESTORE_OR_REJOIN}`,
  );
}
