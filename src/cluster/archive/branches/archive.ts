/** Chooses the branch that a restore reads. */

import { must } from '../../../base/pure/assert.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { sh } from '../../../base/pure/sh.ts';
import {
  DOUBTFUL,
  LATEST,
  type Moment,
  placeTime,
  timeText,
} from '../../../database/history/moment.ts';
import type { Access } from '../encrypted-store.ts';
import type { Manifest, Span } from '../manifest.ts';
import type { Reader } from '../reader.ts';
import { borrowMissingBases } from './borrow.ts';
import { branchIn, urlOfBranch } from './folders.ts';
import { type Branch, isBegun, readBranches, readerOf } from './read.ts';
import {
  closingOf,
  type Fork,
  isExpired,
  lineOf,
  oldestFirst,
  openIn,
  writerOf,
} from './records.ts';

/** What a command wants of an archive. */
export interface Wanted {
  /** Default: the last state. */
  readonly moment?: Moment;
  /** The present time, which places the moment if a clock has jumped. */
  readonly nowMs?: number;
  /** A database, if only one is wanted. An earlier branch may have the last with that name. */
  readonly name?: string | undefined;
}

/** Returns what a user would type to take the branch with that URL. */
export type CommandFor = (url: string) => string;

/** All branches of an archive, as of one reading. */
export class Archive {
  /** Oldest first. It lacks those that are being deleted. Without any log, it has the root. */
  readonly branches: readonly Branch[];
  readonly access: Access;
  readonly #commandFor: CommandFor;

  /** Use `open`. */
  constructor(access: Access, branches: readonly Branch[], commandFor: CommandFor) {
    this.access = access;
    this.branches = branches;
    this.#commandFor = commandFor;
  }

  /** @throws {QuorliteError} if no branch can be read */
  static async open(
    access: Access,
    commandFor: CommandFor = (url) => sh`${url}`,
  ): Promise<Archive> {
    const all = await readBranches(access);
    const begun = oldestFirst(all.filter((one) => isBegun(one) && !isExpired(all, one)));
    const branches = begun.length === 0 ? all.slice(0, 1) : begun;
    if (branches.every(({ manifest }) => manifest === null))
      readerOf(must(branches[0], () => 'An archive has no root'));
    return new Archive(access, branches, commandFor);
  }

  /** The branch that the URL chooses, or null. @throws {QuorliteError} if it is missing */
  get chosen(): Branch | null {
    const wanted = branchIn(this.access.url);
    const branch = this.branches.find(({ id }) => id === wanted);
    if (wanted === null || branch !== undefined) return branch ?? null;
    const ids = this.branches.map(({ id }) => id).join(', ');
    throw new QuorliteError('configuration', `it has no branch ${wanted}. It has: ${ids}`);
  }

  /** The chosen branch, or the only open one. @throws {QuorliteError} if the user must choose */
  get present(): Branch {
    const open = openIn(this.branches);
    const branch = this.chosen ?? (open.length === 1 ? open[0] : undefined);
    if (branch !== undefined) return branch;
    const offers = (open.length > 0 ? open : this.branches).map((one) => this.#offerOf(one));
    const list = sh`quorlite archive list ${urlOfBranch(this.access, null)}`;
    const text = `it has ${offers.length} branches, which are different pasts`;
    throw new QuorliteError(
      'configuration',
      `${text}. ${offers.join(' ')} To compare them: ${list}`,
    );
  }

  /**
   * Returns the branch that has served at a moment. Its manifest then also says what the other
   * branches know of it, so call this once. @throws {QuorliteError} as `present`; `disk`
   */
  async read(wanted: Wanted = {}, head: Branch = this.present): Promise<Reader> {
    const { index, clockMs } = wanted.moment ?? LATEST;
    const line = lineOf(this.branches, head);
    const at = clockMs < Infinity ? servingIn(line, wanted) : namedIn(line, wanted);
    const branch = must(line[at], () => 'A line is empty');
    const reader = readerOf(branch);
    const child = line[at - 1]?.manifest;
    if (child?.fork !== undefined && clockMs < Infinity) this.#checkServing(branch, child, clockMs);
    const forks = line.slice(0, at).flatMap(({ manifest }) => manifest?.fork ?? []);
    for (const fork of forks) markCuts(reader.manifest, fork, clockMs);
    markAdded(reader.manifest, new Set(forks.flatMap(({ added }) => added[branch.id] ?? [])));
    if (clockMs === Infinity && index === Infinity) await borrowMissingBases(reader, this.branches);
    return reader;
  }

  /** Another cluster may have served between a branch and the `child` that continues it. */
  #checkServing(branch: Branch, child: Manifest, clockMs: number): void {
    const closing = closingOf(this.branches, branch);
    if (closing === null || closing.by === child.cluster) return;
    const other = this.branches.find((one) => writerOf(one) === closing.by);
    const sinceMs = Math.min(closing.atMs, other?.manifest?.fork?.sinceMs ?? Infinity);
    if (clockMs < sinceMs) return;
    const cause = `when the cluster ${closing.by} served`;
    const text = `this past has a gap after ${timeText(sinceMs)}, ${cause}`;
    const offer = other === undefined ? '' : `. ${this.#offerOf(other)}`;
    throw new QuorliteError('not-kept', text + offer);
  }

  #offerOf(branch: Branch): string {
    const { id, manifest } = branch;
    const facts =
      manifest === null
        ? 'cannot be read'
        : `the cluster ${manifest.cluster} last wrote at ${timeText(manifest.timeMs)}`;
    return `For ${id}, which ${facts}: ${this.#commandFor(urlOfBranch(this.access, id))}.`;
  }
}

/**
 * Returns the place in `line` of the branch that has served at a time, or else of the oldest.
 *
 * @throws {QuorliteError} `invalid-request` if a jump of the clock leaves that open
 */
function servingIn(line: readonly Branch[], { moment = LATEST, nowMs }: Wanted): number {
  const readings = line.flatMap(({ manifest }) => Object.values(manifest?.clocks ?? {}));
  const placed = nowMs === undefined ? moment : { ...moment, clocks: { nowMs, readings } };
  for (const [at, { manifest }] of line.slice(0, -1).entries()) {
    const { sinceMs } = must(manifest?.fork, () => 'A branch with a parent has no fork');
    const place = placeTime(sinceMs, placed);
    if (place === 'before') return at;
    if (place === 'after') continue;
    const text = `${DOUBTFUL}, so it is not known which cluster served then`;
    throw new QuorliteError('invalid-request', `${text}. Give another time, or a log index`);
  }
  return line.length - 1;
}

/** Returns the place in `line` of the newest branch with a state of that name, or else 0. */
function namedIn(line: readonly Branch[], { moment = LATEST, name }: Wanted): number {
  const hasState = ({ manifest }: Branch): boolean => {
    const rows = Object.values(manifest?.databases ?? {});
    const lineages = new Set(rows.flatMap((row) => (row.name === name ? row.lineage : [])));
    if (moment.index === Infinity) return lineages.size > 0;
    const isReached = ({ point }: Span): boolean => point.index <= moment.index;
    return rows.some(({ lineage, spans }) => lineages.has(lineage) && spans.some(isReached));
  };
  return Math.max(0, line.findIndex(hasState));
}

/** Notes in a predecessor's manifest which databases have gone on without it. */
function markCuts({ databases }: Manifest, { cut }: Fork, clockMs: number): void {
  for (const [key, sinceMs] of Object.entries(cut)) {
    const archived = databases[key];
    if (archived !== undefined && clockMs >= sinceMs)
      databases[key] = { ...archived, ending: 'lost' };
  }
}

/** Notes in a predecessor's manifest which names were in use without it. */
function markAdded({ databases, timeMs }: Manifest, names: ReadonlySet<string>): void {
  for (const [at, name] of [...names].entries()) {
    const key = `added-${at}`;
    const times = { sinceMs: timeMs, namedMs: timeMs, endedMs: null };
    const content = { begins: 0, settings: {}, spans: [], ending: 'lost' } as const;
    databases[key] = { name, lineage: key, renames: [], order: 0, ...times, ...content };
  }
}
