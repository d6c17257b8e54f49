/**
 * One attempt of a node to get what it lacks of the past of a group. Each file is synced before
 * it gets its name, so after a crash the next attempt continues with the rest.
 */

import { finished } from '../../base/disk/task.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import { HistoryFile } from '../../database/history/history-file.ts';
import {
  coversIndex,
  coversRange,
  type IndexRange,
  joinRanges,
  missingRanges,
} from '../../database/history/ranges.ts';
import { cutIntoSegments, recordedIn } from '../../database/history/segments.ts';
import { moved } from '../../database/state/failure.ts';
import { DamagedPage } from '../../sqlite/pages/base-file.ts';
import { STEP_MS } from '../control/parts.ts';
import { checkpoint } from '../history/local-history.ts';
import { type DownloadedFile, downloadItem, verifyPages } from './download.ts';
import { sourcesOf } from './history-nodes.ts';
import { hasWindow, PastInventory, type PastParts } from './inventory.ts';
import type { FetchOutcome, LastState, PastItem, PastLink, PastOffer } from './messages.ts';

const NO_ROOM = '--history-size or the free disk space leaves no room for it';

const NO_LINK = 'no node can send the commits between it and the later ones';

type FetchParts = PastParts & { readonly link: PastLink };

interface NodeOffer extends PastOffer {
  readonly node: NodeId;
}

/** Call `run` once. */
export class PastFetch {
  /** After `run`: whether the node has found the oldest changes that there are. */
  hasOldestChanges = false;
  readonly #parts: FetchParts;
  #own: PastInventory;
  readonly #offers: NodeOffer[] = [];
  /** The nodes that are not connected, and those that have failed to answer. */
  readonly #absent: NodeId[] = [];
  readonly #silent: NodeId[] = [];
  /** Why this node has no room for something that was offered. */
  #refusal: string | null = null;
  /** Why something could not be read. Another node may have it intact. */
  #damage: string | null = null;

  constructor(parts: FetchParts, own: PastInventory) {
    this.#parts = parts;
    this.#own = own;
  }

  /** See `FetchQuestion.giver`. @throws {QuorliteError} if another attempt may succeed */
  async run(giver: NodeId | null): Promise<FetchOutcome> {
    const { id, endedMs } = this.#own.record;
    // Segments could not build on a checkpoint whose later entries have given way.
    if (this.#parts.node.history.records(id) && this.#own.recorded.tail.to < this.#own.end) {
      await checkpoint(this.#parts, id);
      await this.#takeInventory();
    }
    await this.#collectOffers(giver);
    if (endedMs === null) {
      await this.#catchUp();
      await this.#fetchChanges();
      await this.#fetchSegments();
    } else await this.#fetchEnded();
    // The giver deletes its part when it gets the outcome.
    await finished(this.#parts.node.history.syncNames());
    await this.#parts.node.formerChanges.syncNames(id);
    return this.#outcomeFor(giver);
  }

  async #collectOffers(giver: NodeId | null): Promise<void> {
    const { node, link } = this.#parts;
    const { record, history, changes } = this.#own;
    const question = {
      kind: 'offer',
      group: record.id,
      hasEnded: record.endedMs !== null,
      history,
      changes,
    } as const;
    const sources = sourcesOf(record, node.members);
    const others = node.members.filter(
      (member) => member.id !== node.id && (member.id === giver || sources.includes(member)),
    );
    const asking = others.map(async ({ id, incarnation }) => {
      const offer = await link
        .ask<PastOffer>(id, question)
        .catch(this.#parts.scope.tolerate(isOperational));
      if (offer !== null) this.#offers.push({ ...offer, node: id });
      else if (node.isConnected(incarnation)) this.#silent.push(id);
      else this.#absent.push(id);
    });
    await Promise.all(asking);
  }

  /** The log brings the newest entries. If it brings a snapshot, the caller begins anew. */
  async #catchUp(): Promise<void> {
    if (this.#offers.every(({ end }) => end <= this.#own.end)) return;
    const held = this.#parts.node.held.get(this.#own.record.id);
    if (held === undefined) throw moved();
    await held.use((database) => database.caughtUp(STEP_MS));
    await this.#takeInventory();
  }

  /** Takes the newest first, up to the database's limit. */
  async #fetchChanges(): Promise<void> {
    const { formerChanges } = this.#parts.node;
    const offered = this.#offers.flatMap(({ node, changes }) =>
      changes.map((range) => ({ node, range })),
    );
    for (const { node, range } of offered.sort((a, b) => b.range.to - a.range.to))
      for (const missing of this.#wantedChanges(range))
        await this.#unlessDamaged(node, async () => {
          using file = await this.#download(node, { kind: 'changes', ...missing });
          formerChanges.adopt(this.#own.record.id, missing, file.path);
        });
    const haveAllAnswered = this.#absent.length + this.#silent.length === 0;
    this.hasOldestChanges =
      haveAllAnswered ||
      this.#offers.some((one) => one.hasOldestChanges && !this.#lacksChangesOf(one));
  }

  #wantedChanges(range: IndexRange): IndexRange[] {
    const { id, settings } = this.#own.record;
    const missing = missingRanges(this.#own.changes, range);
    if (missing.length === 0) return [];
    const newer = this.#parts.node.formerChanges.filesOf(id).filter(({ to }) => to > range.from);
    const bytes = newer.reduce((sum, file) => sum + file.bytes, 0);
    return bytes < (settings.changesMaxBytes || Infinity) ? missing : [];
  }

  /** Each segment makes the one before it usable, so this works its way back. */
  async #fetchSegments(): Promise<void> {
    const { history: store } = this.#parts.node;
    const { id } = this.#own.record;
    const offered = this.#offers.flatMap(({ node, segments }) =>
      segments.map((range) => ({ node, range })),
    );
    // The lowest usable end overlaps least with what is here.
    const untried = new Set(offered.sort((a, b) => a.range.to - b.range.to));
    for (;;) {
      const { history } = this.#own;
      const next = untried
        .values()
        .find(({ range }) => coversIndex(history, range.to) && !coversRange(history, range));
      if (next === undefined) return;
      untried.delete(next);
      const { node, range } = next;
      if (store.wouldKeep(id, range))
        await this.#unlessDamaged(node, () => this.#copy(node, range));
      if (!store.wouldKeep(id, range)) this.#refusal = NO_ROOM;
    }
  }

  async #copy(from: NodeId, range: IndexRange): Promise<void> {
    const { history: store, uploads } = this.#parts.node;
    const { id, endedMs } = this.#own.record;
    using file = await this.#download(from, { kind: 'segment', ...range });
    const blocks = new HistoryFile(uploads.disk, file.path).blocks(-1);
    const { intervals, tail } = recordedIn(blocks, range.to);
    if (!coversRange(joinRanges(intervals), range))
      throw new QuorliteError('corrupt', `the history after index ${range.from} is damaged`);
    // After `quorlite recover`, entries beyond this node's log would not be the database's.
    if (endedMs === null && tail.to > this.#own.end) throw moved();
    store.adoptSegment(id, range, file.path);
  }

  /** A group that has ended has no log, so its last state travels too. */
  async #fetchEnded(): Promise<void> {
    const { history: store } = this.#parts.node;
    const { id } = this.#own.record;
    if (!hasWindow(this.#parts, id)) return;
    const undo =
      this.#offers.map(({ last }) => last?.undo ?? null).find((kind) => kind !== null) ?? null;
    for (const offer of this.#offers.toSorted((a, b) => b.end - a.end)) {
      const { node, end, last } = offer;
      if (last === null) continue;
      // Only these segments would become usable with that node's `main.db`.
      const segments = offer.segments.filter(({ to }) => to >= last.checkpoint);
      const isNeeded = (): boolean =>
        this.#lacksEndOf(offer) ||
        (end >= this.#own.end && this.#refusal === null && this.#lacksSegmentsOf({ segments }));
      await this.#unlessDamaged(node, async () => {
        await this.#fetchSegments();
        // A node that has only missed the last entries needs no other `main.db`.
        if (isNeeded() && this.#own.last !== null) await this.#fetchLastEntries(offer, last);
        if (isNeeded()) await this.#fetchLastState(offer, { ...last, undo });
      });
      const own = this.#own.last;
      if (undo !== null && own?.undo === null && !this.#lacksEndOf(offer))
        this.#refusal =
          store.reserve(id, { kind: undo, index: own.checkpoint, bytes: own.bytes }) ??
          this.#refusal;
    }
    await this.#fetchSegments();
  }

  async #fetchLastEntries({ node, end }: NodeOffer, { seal }: LastState): Promise<void> {
    const from = Math.min(this.#own.end, (seal ?? end) - 1);
    using file = await this.#download(node, { kind: 'entries', from, to: end });
    const { history: store } = this.#parts.node;
    await finished(store.adoptEnd(this.#own.record.id, { entries: file.path, base: null }));
    await this.#takeInventory();
    await this.#fetchSegments();
  }

  async #fetchLastState({ node, end }: NodeOffer, last: LastState): Promise<void> {
    const { history: store, id: self } = this.#parts.node;
    const { id } = this.#own.record;
    const { checkpoint: index, bytes, seal, undo } = last;
    if (!store.hasRoomForEnd(id, { bytes, undo: undo && { kind: undo, index, bytes } })) {
      this.#refusal = NO_ROOM;
      return;
    }
    const from = Math.min(index, (seal ?? end) - 1);
    using entries = await this.#download(node, { kind: 'entries', from, to: end });
    // The sender skips damaged entries, and the rest must not replace intact ones.
    const blocks = new HistoryFile(store.options.disk, entries.path).blocks(-1);
    const hasOwn = this.#own.last !== null || store.damage.isLastStateCondemned(id);
    if (hasOwn && recordedIn(blocks, index).tail.to < end)
      throw new QuorliteError('corrupt', `the history after index ${index} is damaged`);
    using state = index === 0 ? null : await this.#download(node, { kind: 'state' });
    using db = index === 0 ? null : await this.#download(node, { kind: 'db' });
    const base = db && state && { db: db.path, state: state.path };
    if (base !== null) await verifyPages(this.#parts, base);
    // What this node has recorded depends on the `main.db` that goes. As segments, it does not.
    for (const range of cutIntoSegments(this.#own.recorded.intervals, store.fileLimitsOf(id)))
      await this.#unlessDamaged(self, () => this.#copy(self, range));
    await finished(store.adoptEnd(id, { entries: entries.path, base }));
    // At once, or the limit could take the new files.
    if (undo !== null) this.#refusal = store.reserve(id, { kind: undo, index, bytes });
    await this.#takeInventory();
  }

  #lacksEndOf({ end, last }: PastOffer): boolean {
    const hasSeal = (this.#own.last?.seal ?? null) !== null;
    return last !== null && !hasSeal && (last.seal !== null || end > this.#own.end);
  }

  #lacksSegmentsOf({ segments }: Pick<PastOffer, 'segments'>): boolean {
    const { history } = this.#own;
    return segments.some((range) => !coversRange(history, range));
  }

  #lacksChangesOf({ changes }: PastOffer): boolean {
    return changes.some((range) => this.#wantedChanges(range).length > 0);
  }

  #lacksPartOf(offer: PastOffer): boolean {
    const { id } = this.#own.record;
    if (this.#lacksChangesOf(offer)) return true;
    if (!hasWindow(this.#parts, id)) return false;
    const isReserved = (offer.last?.undo ?? null) !== null;
    if (isReserved && this.#parts.node.history.undoOf(id) === null) return true;
    return this.#lacksEndOf(offer) || this.#lacksSegmentsOf(offer);
  }

  #outcomeFor(giver: NodeId | null): FetchOutcome {
    const offers = this.#offers.filter(({ node }) => giver === null || node === giver);
    const lacksPart = offers.some((offer) => this.#lacksPartOf(offer));
    const hasAll = !lacksPart && (giver === null ? this.#own.isWhole : offers.length > 0);
    if (hasAll) return { kind: 'complete' };
    const missed = [...this.#absent, ...this.#silent];
    // A missed node may have anything, but it cannot make room for the giver's part.
    const lacksRoom =
      giver !== null && lacksPart && this.#refusal !== null && this.#damage === null;
    if (missed.length > 0 && !lacksRoom) {
      const reason = `no answer from ${missed.join(', ')}`;
      if (giver !== null || this.#silent.length > 0) return { kind: 'failed', reason };
      return { kind: 'partial', absent: this.#absent, reason };
    }
    if (lacksPart) return { kind: 'declined', reason: this.#damage ?? this.#refusal ?? NO_LINK };
    return giver === null
      ? { kind: 'complete' }
      : { kind: 'failed', reason: `${giver} is no member` };
  }

  /** Notes damage on a node instead of throwing, because another node may have the same intact. */
  async #unlessDamaged(node: NodeId, fetch: () => Promise<void>): Promise<void> {
    try {
      await fetch();
    } catch (error) {
      const isDamage =
        error instanceof DamagedPage ||
        (error instanceof QuorliteError && error.code === 'corrupt');
      if (!isDamage) throw error;
      this.#damage = `cannot read it from ${node}: ${error.message}`;
    }
  }

  #download(from: NodeId, item: PastItem): Promise<DownloadedFile> {
    return downloadItem(this.#parts, { from, group: this.#own.record.id, item });
  }

  async #takeInventory(): Promise<void> {
    this.#own = await PastInventory.take(this.#parts, this.#own.record);
  }
}
