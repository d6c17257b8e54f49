/**
 * Gets entries and bases for the archive: from this node's history, or else from another node's.
 */

import { must } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter, decodeText, encodeText } from '../../base/pure/bytes.ts';
import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import type { BlobRef } from '../../database/blobs/format.ts';
import { decodeHead, entriesOf } from '../../database/history/block.ts';
import { LATEST } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import type { Source } from '../../database/history/past.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import { digestOf } from '../../database/state/entry.ts';
import { moved } from '../../database/state/failure.ts';
import {
  type Ancestry,
  ancestryOf,
  contains,
  encodeRuns,
  type Position,
  readRuns,
  type Runs,
  runsUpTo,
} from '../../database/state/runs.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { holdersFirst, mayHave } from '../catalog/placement/placement.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Peers, refuseIfSick } from '../control/peers.ts';
import { staysBehind } from '../control/shortages.ts';
import { checkpoint, rebuildIn, withSource } from '../history/local-history.ts';
import { writeBlobList } from './blobs/base-blobs.ts';
import { lastWriteIn } from './last-write.ts';
import type { Base, End } from './manifest.ts';
import { writeBase, writeReplies, type Output } from './objects.ts';
import { knownPositionOf } from './positions.ts';
import { splitBlocks } from './reader.ts';

/** One database gets about this much of one log object. */
const PART_BYTES = 8_388_608;

/** A group with at most this many entries is archived from its very first state. */
const YOUNG_ENTRIES = 100_000;

/** How long another node may take to upload a base. */
const BASE_MS = 86_400_000;

/**
 * What follows some blocks. `more`: further ones. `none`: nothing so far. `ended`: nothing ever.
 * `gap`: entries that the node lacks. `other`: the node's log differs from the archive's.
 */
const RESTS = ['more', 'none', 'ended', 'gap', 'other'] as const;

/** Added to the first byte of an answer in which the runs precede the blocks. */
const HAS_RUNS = 128;

/** The entries that follow `after`, up to `end`. */
export interface Entries {
  readonly after: End;
  readonly blocks: readonly Uint8Array[];
  readonly end: End;
  readonly rest: (typeof RESTS)[number];
  /** The runs at `end` or later, if the node has told them. */
  readonly runs?: Runs | undefined;
  /** The blobs that they name, once the writer has looked. */
  readonly blobs?: readonly BlobRef[];
}

/** The state that a base should have. `first` falls back on `latest`. */
export type BaseAt = End | 'first' | 'latest';

/** A base, and its runs if the node has told them. */
export type UploadedBase = Base & { readonly runs?: Runs | undefined };

/** The newest state of a group. No entry after `lastWrite` has changed a page. */
export type WrittenPosition = Position & { readonly lastWrite: Index };

/** Release 0.8 ignores `wantsRuns`, and fails with `disk` for `position` and `written`. */
type Question =
  | {
      readonly kind: 'entries';
      readonly group: GroupId;
      readonly after: End;
      readonly wantsRuns?: true;
    }
  | { readonly kind: 'position'; readonly group: GroupId; readonly wanted: Ancestry | null }
  | { readonly kind: 'written'; readonly group: GroupId }
  | { readonly kind: 'base'; readonly group: GroupId; readonly at: BaseAt };

/**
 * Returns the blocks of this node that lead from `after` towards `last`, which null leaves open.
 */
export function entriesAfter(
  store: HistoryStore,
  group: GroupId,
  after: End,
  last: Source['end'],
): Entries {
  const blocks: Uint8Array[] = [];
  let [end, bytes] = [after, 0];
  for (const stored of store.entries(group, after.index)) {
    const { from, to } = stored;
    if (bytes >= PART_BYTES) return { after, blocks, end, rest: 'more' };
    if (from.index > end.index || to.index <= end.index) continue;
    const block = to.index <= (last?.index ?? Infinity) ? stored.read() : null;
    if (block === null) continue;
    // Each node cuts its blocks at other entries.
    const shared =
      from.index < end.index
        ? entriesOf(block).find(({ index }) => index === end.index)
        : undefined;
    if ((shared === undefined ? from.digest : digestOf(shared.data)) !== end.digest)
      return { after, blocks, end, rest: 'other' };
    blocks.push(block);
    [end, bytes] = [to, bytes + block.length];
  }
  if (last === null || end.index < last.index) return { after, blocks, end, rest: 'gap' };
  return { after, blocks, end, rest: end.digest === last.digest ? 'none' : 'other' };
}

/** Every release has these words in its answer if a log differs from the archive's. */
const COPIED = 'so the data directories are a copy, or were set back';

/** The error for an archive that has this cluster's id, but content that the cluster never had. */
export class ArchiveAhead extends QuorliteError {
  /** What the cluster lacks, in the plural. */
  readonly what: string;
  /** The group whose log differs, or null if the catalog does. */
  readonly group: GroupId | null;

  constructor(what: string, group: GroupId | null) {
    const text = `it has ${what} that this cluster lacks, ${COPIED}`;
    super('wrong-cluster', `${text}. Give each cluster a URL of its own`);
    this.what = what;
    this.group = group;
  }
}

/** The histories of all nodes, as the writer of the archive sees them. Every node answers here. */
export class Sources {
  readonly #parts: Parts;
  readonly #peers: Peers<Question>;
  readonly #output: () => Promise<Output>;

  constructor(parts: Parts, output: () => Promise<Output>) {
    this.#parts = parts;
    this.#output = output;
    this.#peers = new Peers(parts.node, TOPIC.archive, async (question) => {
      refuseIfSick(parts.node);
      await parts.agent.catchUp(STEP_MS);
      return this.#answer(question);
    });
  }

  /** Returns `gap` only if a node has said so, and no node that answers has the entries. */
  entries(group: GroupId, after: End): Promise<Entries> {
    const question = { kind: 'entries', group, after, wantsRuns: true } as const;
    return this.#anywhere(question, STEP_MS, (answer): Entries => {
      const reader = new ByteReader(answer);
      const first = reader.u8();
      const runs = first >= HAS_RUNS ? readRuns(reader) : undefined;
      const blocks = [...splitBlocks(reader.raw(reader.left))];
      const end = blocks.map((block) => decodeHead(block)?.to).at(-1) ?? after;
      const rest = RESTS[first % HAS_RUNS] ?? 'gap';
      if (rest === 'gap' && blocks.length === 0) throw new QuorliteError('not-kept', 'a gap');
      return { after, blocks, end, runs, rest: rest === 'gap' ? 'more' : rest };
    }).catch((error: unknown) => {
      if (isLacking(error)) return { after, blocks: [], end: after, rest: 'gap' } as const;
      if (hasCode(error, 'wrong-cluster') && messageOf(error).includes(COPIED))
        throw new ArchiveAhead('writes', group);
      throw error;
    });
  }

  /**
   * Asks a node with a copy of a living group for the newest state, which wakes the group. If that
   * node knows an earlier state that contains `wanted`, it gives that one instead.
   */
  position(group: GroupId, wanted: Ancestry | null): Promise<Position> {
    const read = (answer: Uint8Array): Position => JSON.parse(decodeText(answer)) as Position;
    return this.#anywhere({ kind: 'position', group, wanted }, STEP_MS, read);
  }

  /** Asks a node with a current copy of a living group, which wakes the group. */
  written(group: GroupId): Promise<WrittenPosition> {
    const read = (answer: Uint8Array): WrittenPosition =>
      JSON.parse(decodeText(answer)) as WrittenPosition;
    return this.#anywhere({ kind: 'written', group }, STEP_MS, read);
  }

  /** Uploads a base. Returns null if no node has that state. */
  base(group: GroupId, at: BaseAt): Promise<UploadedBase | null> {
    const read = (answer: Uint8Array): UploadedBase =>
      JSON.parse(decodeText(answer)) as UploadedBase;
    return this.#anywhere({ kind: 'base', group, at }, BASE_MS, read).catch((error: unknown) => {
      if (!isLacking(error)) throw error;
      return at === 'first' ? this.base(group, 'latest') : null;
    });
  }

  async #anywhere<T>(
    question: Question,
    timeoutMs: number,
    read: (answer: Uint8Array) => T,
  ): Promise<T> {
    let [failure, delay] = [null as unknown, null as QuorliteError | null];
    const { node, agent } = this.#parts;
    const record = agent.catalog.databases.get(question.group);
    for (const id of holdersFirst([node.id, ...this.#peers.others], record, node.members)) {
      try {
        return read(
          await (id === node.id
            ? this.#answer(question)
            : this.#peers.ask(id, question, { timeoutMs })),
        );
      } catch (error) {
        // A node that is down must not hold the archive up. One that is only busy is asked again.
        const isAway = error instanceof QuorliteError && /^(unavailable|no-data)$/.test(error.code);
        if (
          error instanceof QuorliteError &&
          /^(timeout|unknown-outcome|disk-full)$/.test(error.code)
        )
          delay ??= error;
        else if (!isAway && !isLacking(error)) throw error;
        else if (!isLacking(failure)) failure = error;
      }
    }
    throw delay ?? failure;
  }

  async #answer(question: Question): Promise<Uint8Array> {
    const { databases, retired } = this.#parts.agent.catalog;
    const record = databases.get(question.group) ?? retired.get(question.group);
    if (record === undefined) throw moved();
    const { placement } = record;
    const { incarnation } = this.#parts.node;
    if (placement !== null && ![...mayHave(placement), ...placement.former].includes(incarnation))
      throw notCurrent();
    const { node } = this.#parts;
    const replica = node.host.groups.replica(record.id);
    // Such a node would wait in vain to catch up. As the leader, it is the only source.
    if (replica?.isLeader === false && staysBehind(node, replica)) throw notCurrent();
    if (question.kind === 'base') {
      return encodeText(JSON.stringify(await this.#upload(record, question.at)));
    }
    if (question.kind === 'position')
      return encodeText(JSON.stringify(await this.#positionOf(record, question.wanted)));
    if (question.kind === 'written')
      return encodeText(JSON.stringify(await this.#writtenOf(record)));
    const { after, wantsRuns } = question;
    const { blocks, rest, isCurrent, runs } = await withSource(
      this.#parts,
      record,
      async ({ store, group, end }) => {
        // Entries that change nothing may follow a seal, and not every node has them.
        const isPast = record.endedMs !== null && end !== null && after.index > end.index;
        const entries = entriesAfter(store, group, after, isPast ? after : end);
        const isCurrent = end !== null || record.endedMs !== null;
        const runs = wantsRuns && (await this.#runsAt(group, entries.end.index));
        return { ...entries, isCurrent, runs };
      },
    );
    // Only a node that has the database can tell that there is a gap.
    if (!isCurrent && blocks.length === 0) throw notCurrent();
    if (rest === 'other') throw new ArchiveAhead('writes', record.id);
    const told = rest === 'none' && record.endedMs !== null ? 'ended' : rest;
    const head = new ByteWriter().u8(RESTS.indexOf(told) + (runs === undefined ? 0 : HAS_RUNS));
    if (runs !== undefined) head.raw(encodeRuns(runs));
    return Buffer.concat([head.view(), ...blocks]);
  }

  async #positionOf(record: DatabaseRecord, wanted: Ancestry | null): Promise<Position> {
    if (wanted !== null) {
      const known = await knownPositionOf(this.#parts, record.id);
      if (known !== null && contains(ancestryOf(known), wanted)) return known;
    }
    return await withSource(this.#parts, record, ({ end }) =>
      Promise.resolve(this.#newestOf(record, end)),
    );
  }

  #writtenOf(record: DatabaseRecord): Promise<WrittenPosition> {
    return withSource(this.#parts, record, ({ store, group, end }) => {
      const newest = this.#newestOf(record, end);
      const lastWrite = lastWriteIn(store, group, Math.min(newest.lastWrite, newest.index));
      return Promise.resolve({ ...newest, lastWrite });
    });
  }

  #newestOf({ id: group, endedMs }: DatabaseRecord, end: Source['end']): WrittenPosition {
    const machine = this.#parts.node.machines.get(group);
    if (end === null || endedMs !== null || machine === undefined) throw notCurrent();
    const { index, digest, runs } = must(machine.recorder, () => `${group} has no history`).last;
    return { index, digest, runs, lastWrite: machine.lastWrite };
  }

  /** Call it while the group cannot fall asleep. */
  async #runsAt(group: GroupId, index: Index): Promise<Runs | undefined> {
    const known = await knownPositionOf(this.#parts, group);
    return known === null || known.index < index ? undefined : runsUpTo(known.runs, index);
  }

  async #upload(record: DatabaseRecord, at: BaseAt): Promise<UploadedBase> {
    const { clock, random } = this.#parts;
    // The archive has what came before a recovery under the earlier cluster.
    const begins = record.jumps.at(-1)?.[1] ?? record.begins;
    // A node that has lost some history can only start from a new checkpoint.
    if (at === 'latest') await checkpoint(this.#parts, record.id);
    const rebuilt = await withSource(this.#parts, record, async (source) => {
      if (source.end === null && record.endedMs === null && at === 'latest') throw notCurrent();
      const isYoung = (source.end?.index ?? 0) < begins + YOUNG_ENTRIES;
      const early = at === 'first' && isYoung ? begins : Infinity;
      const moment = { ...LATEST, index: typeof at === 'string' ? early : at.index };
      const state = await rebuildIn(this.#parts, source, moment);
      return { ...state, known: this.#parts.node.machines.get(record.id)?.recorder?.last };
    });
    using pages = rebuilt.pages;
    const { index } = rebuilt.point;
    const runs =
      rebuilt.known === undefined
        ? await this.#runsAt(record.id, index)
        : runsUpTo(rebuilt.known.runs, index);
    const nowMs = Math.floor(clock.calendar());
    const { replies, ...reached } = rebuilt.point;
    const point = { ...reached, clockMs: reached.clockMs || nowMs };
    if (typeof at !== 'string' && at.digest !== point.digest)
      throw new QuorliteError('not-kept', 'that entry does not end a transaction');
    const id = `${nowMs}-${hexadecimal(random, 12)}`;
    if (pages.pageCount > 0) await writeBase(await this.#output(), id, pages);
    const base: Base = { id, point, pageCount: pages.pageCount };
    if (index === 0) return base;
    await writeReplies(await this.#output(), base, replies);
    const whole = { ...base, hasReplies: true, runs } as const;
    if (metadataVolumeOf(record.settings) === null) return whole;
    const pace = new Pace(clock, this.#parts.scope.signal);
    return { ...(await writeBlobList(await this.#output(), whole, { pages, pace })), runs };
  }
}

function notCurrent(): QuorliteError {
  return new QuorliteError('no-data', 'no node with a current copy of the database answers');
}

function isLacking(error: unknown): boolean {
  return error instanceof QuorliteError && (error.code === 'not-kept' || error.code === 'corrupt');
}
