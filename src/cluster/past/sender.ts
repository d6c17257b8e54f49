/** Offers this node's past to others, and reads it for them. */

import { ByteWriter } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { encodeChangeBlock } from '../../database/changes/history-files.ts';
import type { StoredBlock } from '../../database/history/history-file.ts';
import { coversRange, type IndexRange, missingRanges } from '../../database/history/ranges.ts';
import {
  blocksForSegment,
  cutIntoSegments,
  usableSegments,
} from '../../database/history/segments.ts';
import { hasIntactTwin } from '../../database/history/torn-blocks.ts';
import { moved } from '../../database/state/failure.ts';
import { STEP_MS } from '../control/parts.ts';
import { checkpoint } from '../history/local-history.ts';
import { recordIn } from './history-nodes.ts';
import { isBeforeWindow, PastInventory, type PastParts, unbrokenFrom } from './inventory.ts';
import type { OfferQuestion, PastOffer, ReadQuestion } from './messages.ts';

/** A piece ends with the block that fills it. Reading it takes a few milliseconds. */
const PIECE_BYTES = 1_048_576;

/** The lists of blocks of this many unfinished transfers stay in memory. */
const LISTS_MAX = 16;

interface Piece {
  readonly next: number;
  readonly parts: readonly Uint8Array[];
}

/** The giving side of a transfer. Both methods throw `QuorliteError`. */
export class PastSender {
  readonly #parts: PastParts;
  readonly #lists = new Map<string, readonly StoredBlock[]>();

  constructor(parts: PastParts) {
    this.#parts = parts;
  }

  async offer(question: OfferQuestion): Promise<PastOffer> {
    const { history: store, formerChanges, clock, held } = this.#parts.node;
    const { group, history, changes } = question;
    const { record, recorded, end, last } = await this.#inventoryFor(question);
    const isLacked = (range: IndexRange): boolean => !coversRange(history, range);
    const intervals = recorded.intervals.filter(
      (one) => isLacked(one) && !isBeforeWindow(this.#parts, group, one.clockMs),
    );
    const fetched = usableSegments(recorded, store.segments(group)).filter(isLacked);
    const segments = [...cutIntoSegments(intervals, store.fileLimitsOf(group)), ...fetched];
    const ageMs = record.settings.changesMaxAgeMs;
    const files = unbrokenFrom(changes) === 0 ? [] : formerChanges.filesOf(group);
    return {
      end,
      segments: segments.map(({ from, to }) => ({ from, to })),
      changes: files
        .filter(({ clockMs }) => ageMs === 0 || !clock.isExpired(clockMs, ageMs))
        .flatMap((file) => missingRanges(changes, file)),
      hasOldestChanges: held.has(group) && end > 0 && !formerChanges.mayLack(group),
      last,
    };
  }

  /** See `PastLink.read`. */
  read(question: ReadQuestion): Uint8Array {
    if (!Number.isSafeInteger(question.group))
      throw new QuorliteError('invalid-request', 'Malformed request for the history of a database');
    const { next, parts } = this.#pieceFor(question);
    return Buffer.concat([new ByteWriter(8).u53(next).view(), ...parts]);
  }

  /** Only what precedes a checkpoint can travel, so this may write one first. */
  async #inventoryFor({
    group,
    hasEnded,
    history,
    changes,
  }: OfferQuestion): Promise<PastInventory> {
    const { agent, node } = this.#parts;
    const agrees = (): boolean =>
      recordIn(agent.catalog, group) !== null && agent.catalog.retired.has(group) === hasEnded;
    if (!agrees()) await agent.catchUp(STEP_MS);
    const record = recordIn(agent.catalog, group);
    if (record === null || !agrees()) throw moved();
    const found = await PastInventory.take(this.#parts, record, 'all');
    const held = node.held.get(group);
    const historyFrom = node.history.records(group) ? unbrokenFrom(history) : 0;
    const needed = Math.max(historyFrom, unbrokenFrom(changes));
    const { groups } = node.host;
    const logEnd = groups.replica(group)?.applied ?? groups.closedLastIndex(group);
    if (held === undefined || found.recorded.tail.from >= Math.min(needed, logEnd)) return found;
    await held.use(() => checkpoint(this.#parts, group));
    return PastInventory.take(this.#parts, record, 'all');
  }

  #pieceFor(question: ReadQuestion): Piece {
    const { history: store } = this.#parts.node;
    const { group, item, cursor } = question;
    switch (item.kind) {
      case 'db':
      case 'state':
        return this.#pieceOfFile(`${store.options.path}/${group}.${item.kind}`, cursor);
      case 'changes':
        return this.#pieceOfChanges(group, { from: Math.max(item.from, cursor), to: item.to });
      case 'entries':
        return this.#pieceOfBlocks(question, () =>
          [...store.blocks(group, item.from)].filter(({ kind }) => kind === 'entries'),
        );
      case 'segment':
        return this.#pieceOfBlocks(question, () => {
          const same = store
            .segments(group)
            .find(({ from, to }) => from === item.from && to === item.to);
          return same?.blocks(-1) ?? blocksForSegment(store.blocks(group, item.from), item);
        });
    }
  }

  #pieceOfFile(path: string, position: number): Piece {
    const file = this.#parts.node.opened.disk.open(path, 'existing');
    try {
      const bytes = new Uint8Array(Math.min(PIECE_BYTES, file.size()));
      const count = file.read(bytes, position);
      const next = position + count < file.size() ? position + count : 0;
      return { next, parts: [bytes.subarray(0, count)] };
    } finally {
      file.close();
    }
  }

  #pieceOfChanges(group: GroupId, { from, to }: IndexRange): Piece {
    const parts: Uint8Array[] = [];
    let after = from;
    let bytes = 0;
    for (const part of this.#parts.node.formerChanges.partsAfter(group, from)) {
      const through = Math.min(part.through, to);
      const records = part.records.filter(({ index }) => index <= through);
      const clockMs = records.at(-1)?.clockMs ?? part.clockMs;
      const block = encodeChangeBlock({ records, through, clockMs }, after);
      parts.push(block);
      bytes += block.length;
      after = through;
      if (after === to || bytes >= PIECE_BYTES) break;
    }
    if (after === from) throw unreadable();
    return { next: after === to ? 0 : after, parts };
  }

  #pieceOfBlocks({ group, item, cursor }: ReadQuestion, list: () => StoredBlock[]): Piece {
    const key = JSON.stringify([group, item]);
    const blocks = (cursor === 0 ? undefined : this.#lists.get(key)) ?? list();
    this.#lists.delete(key);
    const parts: Uint8Array[] = [];
    let next = cursor;
    let bytes = 0;
    for (const stored of blocks.slice(cursor)) {
      if (bytes >= PIECE_BYTES) break;
      const block = stored.read();
      // The receiver notices missing entries, but not a missing undo block.
      if (block !== null) parts.push(block);
      else if (stored.kind === 'undo' && !hasIntactTwin(blocks, stored)) throw unreadable();
      bytes += stored.bytes;
      next++;
    }
    if (next >= blocks.length) return { next: 0, parts };
    if (this.#lists.size >= LISTS_MAX) this.#lists.clear();
    this.#lists.set(key, blocks);
    return { next, parts };
  }
}

function unreadable(): QuorliteError {
  return new QuorliteError('corrupt', 'a part of it is damaged, or has just been deleted');
}
