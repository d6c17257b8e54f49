import { QuorliteError } from '../../base/pure/errors.ts';
import { Pace } from '../../database/history/pace.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { LiveRange } from '../../replication/journal/ledger.ts';
import { checkSegment } from '../../replication/journal/segment-check.ts';
import { segmentName } from '../../replication/journal/segment.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import type { Parts } from '../control/parts.ts';
import { reserveRoom } from '../local/reserve-room.ts';
import type { ItemScan, RepairOutcome, ScrubKind, ScrubSubject } from './kind.ts';

const IDENTIFICATION = 'quorlite.json';
const META = 'meta';

/**
 * The files that a start reads. A running node writes them anew from its memory, and from intact
 * frames of older entries. They form one item, whose parts are two names and the segments' numbers.
 */
export class JournalKind implements ScrubKind {
  readonly name: string = 'journal';
  readonly isOfPast: boolean = false;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  items(): Iterable<string> {
    return ['node'];
  }

  describe(): ScrubSubject {
    return { subject: 'the journal', group: null };
  }

  async scan(_item: string, scan: ItemScan): Promise<void> {
    const { directory, journal } = this.#parts.node.opened.storage;
    if (!directory.isIdentificationIntact) await scan.suspect(IDENTIFICATION);
    if (!journal.renewal.isMetaIntact) await scan.suspect(META);
    for (const { seq } of journal.renewal.segments) {
      if (seq <= Number(scan.position)) continue;
      if (await this.#isDamaged(seq, (bytes) => scan.spend(bytes))) await scan.suspect(String(seq));
      scan.position = String(seq);
    }
  }

  async repair(_item: string, parts: readonly string[]): Promise<RepairOutcome> {
    const { node, clock, scope } = this.#parts;
    const { directory, journal } = node.opened.storage;
    const { renewal } = journal;
    const repaired: string[] = [];
    if (!directory.isIdentificationIntact) {
      directory.rewriteIdentification();
      repaired.push(`${directory.path}/${IDENTIFICATION}`);
    }
    if (!renewal.isMetaIntact) {
      using _room = reserveRoom(node.opened, 0, 'copy');
      await new Promise<void>((done) => renewal.rewriteMeta(done));
      repaired.push(directory.metaPath);
    }
    if (parts.every((part) => part === IDENTIFICATION || part === META))
      return { repaired, damage: null };
    // The segment that becomes the oldest must be intact, and the scan may not have reached it.
    const pace = new Pace(clock, scope.signal);
    const damaged: number[] = [];
    for (const { seq } of renewal.segments)
      if (await this.#isDamaged(seq, () => pace.pause())) damaged.push(seq);
    if (damaged.length > 0) await this.#replaceSegments(damaged);
    repaired.push(...damaged.map((seq) => `${directory.journalPath}/${segmentName(seq)}`));
    return { repaired, damage: null };
  }

  async #isDamaged(seq: number, spend: ItemScan['spend']): Promise<boolean> {
    const { disk, storage } = this.#parts.node.opened;
    const path = `${storage.directory.journalPath}/${segmentName(seq)}`;
    const { renewal } = storage.journal;
    const check = checkSegment(disk, path, () => renewal.segments.find((one) => one.seq === seq));
    for (let step = check.next(); ; step = check.next()) {
      if (step.done === true) return !step.value;
      await spend(step.value);
    }
  }

  async #replaceSegments(damaged: readonly number[]): Promise<void> {
    const { node } = this.#parts;
    const { renewal } = node.opened.storage.journal;
    // A journal that finds no room stops the node.
    using _room = reserveRoom(node.opened, renewal.neededBytes, 'copy');
    const isDone = await new Promise<boolean>((done) =>
      renewal.replaceSegments(damaged, (range) => this.#entriesOf(range), done),
    );
    if (!isDone) throw new QuorliteError('not-ready', 'some of its entries are not in memory');
  }

  /** Beyond the durable index, the log in memory may differ from that in the journal. */
  #entriesOf({ group, first, last }: LiveRange): readonly Entry[] {
    const { groups, requests } = this.#parts.node.host;
    const core = (group === CLUSTER_GROUP ? requests.replica : groups.replica(group))?.core;
    if (core === undefined) {
      const entries = groups.all.get(group)?.log?.entries ?? [];
      return entries.filter(({ index }) => index >= first && index <= last);
    }
    return first < core.first || last > core.status().durable ? [] : core.entries(first - 1, last);
  }
}
