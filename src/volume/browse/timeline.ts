/** Counts a volume's transactions over time. It rebuilds no state, and wakes no database. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { holdersIn } from '../../cluster/history/holders.ts';
import { entriesOf } from '../../database/history/block.ts';
import type { StoredBlock } from '../../database/history/history-file.ts';
import { timeText } from '../../database/history/moment.ts';
import type { Pace } from '../../database/history/pace.ts';
import { decodeEntry } from '../../database/state/entry.ts';
import { readUndoable } from '../past/restore-rows.ts';
import type { VolumeUndos } from '../past/volume-undos.ts';
import { checkVolume } from '../tables/databases.ts';
import { oldestMomentMs } from '../tables/history-window.ts';
import type { VolumeTimeline } from './answers.ts';

/** The time that a timeline is to cover. It is cut to the history. */
export interface TimelineSpan {
  readonly fromMs: number;
  readonly toMs: number;
  readonly pace: Pace;
}

type TimelineParts = Parts & { readonly volumeUndos: VolumeUndos };

const PERIODS_MAX = 120;

const DAY_MS = 86_400_000;

const STEPS_MS = [
  [1, 2, 5, 10, 20, 50, 100, 200, 500],
  [1, 2, 5, 10, 15, 30].map((seconds) => seconds * 1000),
  [1, 2, 5, 10, 15, 30, 60, 120, 360, 720].map((minutes) => minutes * 60_000),
].flat();

/**
 * A larger block within one period is not read: each of its log indexes counts as a transaction. So
 * a timeline reads little more than the headers of a long history.
 */
const READ_BYTES_MAX = 8192;

/** @throws {QuorliteError} `unknown-database`, `invalid-request` */
export async function volumeTimeline(
  parts: TimelineParts,
  volume: string,
  span: TimelineSpan,
): Promise<VolumeTimeline> {
  const { agent, clock, node } = parts;
  if (span.fromMs > span.toMs) throw new QuorliteError('invalid-request', '"since" is after "to"');
  checkVolume(agent, volume);
  const records = holdersIn(agent.catalog).filter((record) => volumeOf(record) === volume);
  for (const { id } of records) await node.history.learn(id, span.pace);
  const nowMs = clock.calendar();
  const oldestMs = oldestMomentMs(parts, volume);
  const fromMs = Math.max(span.fromMs, oldestMs ?? nowMs);
  const covered = { ...span, fromMs, toMs: Math.max(fromMs, Math.min(span.toMs, nowMs)) };
  const files = new PeriodCounts(covered);
  const sqlite = new PeriodCounts(covered);
  for (const { id, settings } of records)
    await (settings.volume === volume ? files : sqlite).addGroup(parts, id);
  return {
    historyFrom: oldestMs === null ? null : timeText(oldestMs),
    now: timeText(nowMs),
    start: timeText(files.startMs),
    stepMs: files.stepMs,
    files: files.counts,
    sqlite: sqlite.counts,
    restores: await restoresOf(parts, volume),
  };
}

/** Periods begin at multiples of their length, so they stay the same while time passes. */
class PeriodCounts {
  readonly startMs: number;
  readonly stepMs: number;
  readonly counts: number[];
  readonly #pace: Pace;

  constructor({ fromMs, toMs, pace }: TimelineSpan) {
    const leastMs = (toMs - fromMs) / (PERIODS_MAX - 1);
    this.stepMs = STEPS_MS.find((ms) => ms >= leastMs) ?? Math.ceil(leastMs / DAY_MS) * DAY_MS;
    this.startMs = Math.floor(fromMs / this.stepMs) * this.stepMs;
    this.counts = Array.from({ length: this.#periodOf(toMs) + 1 }, () => 0);
    this.#pace = pace;
  }

  async addGroup({ node }: Parts, group: GroupId): Promise<void> {
    const pace = this.#pace;
    const blocks: StoredBlock[] = [];
    node.machines.get(group)?.recorder?.flush();
    for (const block of node.history.entries(group, -1)) {
      const { from, to } = block;
      if (to.clockMs >= this.startMs && this.#periodOf(from.clockMs) < this.counts.length)
        blocks.push(block);
      if (pace.isDue) await pace.pause();
    }
    // After a restart, the entries since the last checkpoint are written again.
    let counted = 0;
    for (const block of blocks.sort((a, b) => a.from.index - b.from.index)) {
      if (block.to.index <= counted) continue;
      this.#addBlock(block, Math.max(counted, block.from.index));
      counted = block.to.index;
      if (pace.isDue) await pace.pause();
    }
  }

  #addBlock(stored: StoredBlock, after: number): void {
    const { from, to, bytes } = stored;
    if (bytes > READ_BYTES_MAX && this.#periodOf(from.clockMs) === this.#periodOf(to.clockMs))
      return this.#add(to, to.index - after);
    const block = stored.read();
    for (const { index, data } of block === null ? [] : entriesOf(block)) {
      const entry = index > after ? decodeEntry(data) : null;
      if (entry !== null && entry !== 'newer' && entry.body.length > 0) this.#add(entry, 1);
    }
  }

  #add({ clockMs }: { readonly clockMs: number }, count: number): void {
    const period = this.#periodOf(clockMs);
    const earlier = this.counts[period];
    if (earlier !== undefined) this.counts[period] = earlier + count;
  }

  #periodOf(clockMs: number): number {
    return Math.floor((clockMs - this.startMs) / this.stepMs);
  }
}

async function restoresOf(
  { agent, node, table, volumeUndos }: TimelineParts,
  volume: string,
): Promise<VolumeTimeline['restores']> {
  const lineage = agent.named.get(metadataDatabaseOf(volume))?.record.lineage;
  const restores = new Map<GroupId, VolumeTimeline['restores'][number]>();
  const restoredLater = new Set<string>();
  for (const { volumes } of await readUndoable(table)) {
    const others = volumes.map((one) => one.volume).filter((name) => name !== volume);
    const together = others.filter((name) => !restoredLater.has(name));
    for (const name of others) restoredLater.add(name);
    const own = volumes.find((one) => one.volume === volume);
    const record = own && agent.catalog.retired.get(own.replaced);
    if (record === undefined || record.lineage !== lineage || record.endedMs === null) continue;
    if (record.endedMs >= node.clock.horizonMs(record.settings.historyMs))
      restores.set(record.id, { time: timeText(record.endedMs), together });
  }
  const standings = await volumeUndos.standingsOf([...restores.keys()]);
  // Only the newest restore can be undone, so no older one may take its place in the list.
  const gone = [...restores.keys()].findIndex((id) => standings.get(id) === 'none');
  return [...restores.values()].slice(0, gone === -1 ? restores.size : gone);
}
