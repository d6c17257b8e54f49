import { readPart, sizeLeft } from '../../base/disk/read-part.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { decodeHead, HEAD_BYTES, headSumOf, isIntact } from '../../database/history/block.ts';
import type { HistoryFile } from '../../database/history/history-file.ts';
import { Pace } from '../../database/history/pace.ts';
import { coversRange, joinRanges } from '../../database/history/ranges.ts';
import { recordedIn } from '../../database/history/segments.ts';
import { type ReadBlock, unexplainedIn } from '../../database/history/torn-blocks.ts';
import { savedStateOf } from '../past/inventory.ts';
import { custodyOf, groupText, type ScrubParts, storedGroups } from './groups.ts';
import { gapsIn, replaceCondemned } from './history-repair.ts';
import {
  INTACT,
  type ItemScan,
  type RepairOutcome,
  type ScrubKind,
  type ScrubSubject,
} from './kind.ts';

/** The part that stands for the marker of an undo. */
const MARKER = 'marker';

type Spend = ItemScan['spend'];

/** History files and segments. An item is a group, and a part is a path, `MARKER` or a gap. */
export class HistoryKind implements ScrubKind {
  readonly name: string = 'history';
  readonly isOfPast: boolean = true;
  readonly #parts: ScrubParts;

  constructor(parts: ScrubParts) {
    this.#parts = parts;
  }

  items(): Iterable<string> {
    const { history } = this.#parts.node;
    return storedGroups(this.#parts)
      .filter((group) => history.standingOf(group) !== 'none')
      .map(String);
  }

  describe(item: string): ScrubSubject {
    const group = Number(item);
    return { subject: `the history of ${groupText(this.#parts, group)}`, group };
  }

  async scan(item: string, scan: ItemScan): Promise<void> {
    const { history } = this.#parts.node;
    const group = Number(item);
    if (history.damage.missingMarkerOf(group) !== null) await scan.suspect(MARKER);
    const files = history.filesOf(group).filter(({ path }) => path > scan.position);
    for (const file of files.sort((a, b) => (a.path < b.path ? -1 : 1))) {
      const bad = await this.#findDamage(group, file, (bytes) => scan.spend(bytes));
      if (bad !== null) await scan.suspect(file.path);
      scan.position = file.path;
    }
  }

  async repair(item: string, parts: readonly string[]): Promise<RepairOutcome> {
    const { node, clock, scope } = this.#parts;
    const { history } = node;
    const group = Number(item);
    if (custodyOf(this.#parts, group).kind === 'none') return INTACT;
    const marker = history.damage.missingMarkerOf(group);
    if (marker !== null) history.damage.writeMarker(marker);
    const pace = new Pace(clock, scope.signal);
    const damaged: string[] = [];
    const gaps = gapsIn(parts);
    for (const file of history.filesOf(group).filter(({ path }) => parts.includes(path))) {
      const bad = await this.#findDamage(group, file, () => pace.pause());
      if (bad === null) continue;
      // The summary of the file lacks a block that was cut before the start.
      for (const { from, to } of file.segment === null ? bad : [])
        gaps.push({ from: from.index, to: to.index, newestMs: to.clockMs });
      history.damage.condemn(group, file);
      damaged.push(file.path);
    }
    const left = await replaceCondemned(this.#parts, group, gaps);
    const repaired = marker === null ? [] : [marker];
    if (left === null) return { repaired: [...repaired, ...damaged], damage: null };
    const files = parts.filter((part) => part.startsWith(history.options.path));
    return { repaired, damage: { ...left, files, parts: [...files, ...left.parts] } };
  }

  /** Returns null if the file is intact, and otherwise those bad blocks that have a header. */
  async #findDamage(group: GroupId, file: HistoryFile, spend: Spend): Promise<ReadBlock[] | null> {
    const { history } = this.#parts.node;
    const { disk } = history.options;
    const knownBytes = file.isKnown ? file.summary.bytes : 0;
    const size = sizeLeft(disk, file.path);
    const blocks = await this.#readBlocks(file, { size, spend });
    if (!history.filesOf(group).includes(file)) return null;
    const listedBytes = blocks.reduce((sum, { bytes }) => sum + bytes, 0);
    if (!disk.exists(file.path) || Math.min(size, listedBytes) < knownBytes) return [];
    const bad = blocks.filter((block) => !block.isIntact);
    if (file.segment !== null) {
      const { intervals } = recordedIn(blocks, file.segment.to);
      const isComplete = listedBytes === size && coversRange(joinRanges(intervals), file.segment);
      return bad.length === 0 && isComplete ? null : bad;
    }
    if (bad.length === 0) return null;
    if (!file.mayBeTorn) return bad;
    const after = Math.min(...bad.map(({ from }) => from.index));
    const { clock, scope } = this.#parts;
    await history.learn(group, new Pace(clock, scope.signal));
    const around = {
      blocks: [...history.blocks(group, after)],
      segments: history.segments(group),
      checkpoint: savedStateOf(this.#parts, group).index,
      hasEnded: this.#parts.agent.catalog.retired.has(group),
    };
    const needed = unexplainedIn(bad, around);
    return needed.length === 0 ? null : needed;
  }

  /** Reads up to the first damaged header. */
  async #readBlocks(
    { path }: HistoryFile,
    { size, spend }: { readonly size: number; readonly spend: Spend },
  ): Promise<ReadBlock[]> {
    const { disk } = this.#parts.node.opened;
    const blocks: ReadBlock[] = [];
    for (let position = 0; position < size;) {
      const header = readPart(disk, path, { into: new Uint8Array(HEAD_BYTES), position });
      const head = decodeHead(header);
      if (head === null) break;
      const block = readPart(disk, path, { into: Buffer.allocUnsafe(head.bytes), position });
      blocks.push({ ...head, headSum: headSumOf(header), isIntact: isIntact(block) });
      position += head.bytes;
      await spend(head.bytes);
    }
    return blocks;
  }
}
