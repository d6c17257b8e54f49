import { parentOf } from '../../base/disk/replace-file.ts';
import { directorySynced, finished, type Task } from '../../base/disk/task.ts';
import { hasCode, messageOf } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import {
  changeFilePath,
  changeFileStarts,
  checkChangeFile,
} from '../../database/changes/history-files.ts';
import { Pace } from '../../database/history/pace.ts';
import { type IndexRange, joinRanges, OPEN_END } from '../../database/history/ranges.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { downloadItem } from '../past/download.ts';
import { sourcesOf } from '../past/history-nodes.ts';
import { savedStateOf, unbrokenFrom } from '../past/inventory.ts';
import { changing, custodyOf, groupText, type ScrubParts } from './groups.ts';
import {
  INTACT,
  type ItemScan,
  type RepairOutcome,
  type ScrubKind,
  type ScrubSubject,
} from './kind.ts';

/** The part that stands for changes which no file here has. */
const OLDER = 'older';

const NO_COPY = 'no node has an intact copy';

/** A file, and the changes that it should have. */
interface ChangeFile extends IndexRange {
  readonly path: string;
  /** A crash may have torn the blocks after this index. */
  readonly durable: Index;
  /** Whether the range is known. If it follows from the next name, a file may be missing. */
  readonly isExact: boolean;
}

/** The recorded changes. An item is a group, and a part is a path or `OLDER`. */
export class ChangesKind implements ScrubKind {
  readonly name: string = 'changes';
  readonly isOfPast: boolean = true;
  readonly #parts: ScrubParts;
  /** Where the changes of each group began after the last search for older ones. */
  readonly #starts = new Map<GroupId, Index>();

  constructor(parts: ScrubParts) {
    this.#parts = parts;
  }

  items(): Iterable<string> {
    const { held } = this.#parts.node;
    for (const group of this.#starts.keys()) if (!held.has(group)) this.#starts.delete(group);
    return [...held.keys()].filter((group) => this.#recordOf(group) !== null).map(String);
  }

  describe(item: string): ScrubSubject {
    const group = Number(item);
    return { subject: `the record of changes of ${groupText(this.#parts, group)}`, group };
  }

  async scan(item: string, scan: ItemScan): Promise<void> {
    const record = this.#recordOf(Number(item));
    if (record === null) return;
    const files = this.#filesOf(record.id).filter(({ path }) => path > scan.position);
    let isIntact = true;
    for (const file of files.sort((a, b) => (a.path < b.path ? -1 : 1))) {
      if (await this.#isDamaged(file, (bytes) => scan.spend(bytes))) {
        isIntact = false;
        await scan.suspect(file.path);
      }
      scan.position = file.path;
    }
    const known = this.#starts.get(record.id) ?? record.begins;
    if (isIntact && this.#startOf(record) > known) await scan.suspect(OLDER);
  }

  async repair(item: string, parts: readonly string[]): Promise<RepairOutcome> {
    const { clock, scope } = this.#parts;
    if (custodyOf(this.#parts, Number(item)).kind === 'none') return INTACT;
    const record = this.#recordOf(Number(item));
    if (record === null) return INTACT;
    const pace = new Pace(clock, scope.signal);
    const repaired: string[] = [];
    const left = new Map<string, string>();
    for (const file of this.#filesOf(record.id).filter(({ path }) => parts.includes(path))) {
      if (!(await this.#isDamaged(file, () => pace.pause()))) continue;
      this.#checkUnchanged(record.id, file);
      const failure = await this.#replace(record, file);
      if (failure === null) repaired.push(file.path);
      else left.set(file.path, failure);
    }
    if (parts.includes(OLDER)) await this.#fetchOlder(record);
    const [reason] = left.values();
    if (reason === undefined) return { repaired, damage: null };
    const files = [...left.keys()];
    const isLost = reason === NO_COPY;
    return { repaired, damage: { parts: files, files, reason, isLost, isPast: true } };
  }

  /** Returns null unless this node records the changes of the group. */
  #recordOf(group: GroupId): DatabaseRecord | null {
    const { agent, node } = this.#parts;
    const record = agent.catalog.databases.get(group);
    if (record === undefined || record.name === null || node.isWitness) return null;
    return record.settings.changes || node.keepsChanges ? record : null;
  }

  #filesOf(group: GroupId): ChangeFile[] {
    const { formerChanges, opened } = this.#parts.node;
    const custody = custodyOf(this.#parts, group);
    if (custody.kind !== 'open' && custody.kind !== 'closed') return [];
    const former = formerChanges.foldersOf(group).flatMap((folder) => this.#filesIn(folder));
    const path = opened.storage.directory.databaseLocation(group);
    if (custody.kind !== 'open')
      return [...former, ...this.#filesIn({ path, end: savedStateOf(this.#parts, group).index })];
    const own = custody.machine.changes.files.summaries.map(({ from, to }) => {
      return { path: changeFilePath(path, from), from, to, durable: to, isExact: true };
    });
    return [...former, ...own];
  }

  #filesIn({ path, end }: { readonly path: string; readonly end: Index }): ChangeFile[] {
    return changeFileStarts(this.#parts.node.opened.disk, path).map((from, at, starts) => {
      const to = starts[at + 1] ?? end;
      const durable = Math.min(to, end);
      return { path: changeFilePath(path, from), from, to, durable, isExact: false };
    });
  }

  async #isDamaged(file: ChangeFile, spend: ItemScan['spend']): Promise<boolean> {
    const { disk } = this.#parts.node.opened;
    if (file.durable <= file.from) return false;
    for (const { through, bytes, isLast } of checkChangeFile(disk, file)) {
      await spend(bytes);
      if (through >= file.durable || (isLast && !file.isExact)) return false;
    }
    return true;
  }

  /** Returns why no node has sent the changes of a file, or null. */
  async #replace(record: DatabaseRecord, file: ChangeFile): Promise<string | null> {
    const { node } = this.#parts;
    let reason = NO_COPY;
    for (const { id } of sourcesOf(record, node.members).filter((one) => one.id !== node.id)) {
      try {
        await this.#replaceFrom(id, record.id, file);
        return null;
      } catch (error) {
        if (!isOperational(error)) throw error;
        if (!hasCode(error, 'corrupt')) reason = messageOf(error);
      }
    }
    return reason;
  }

  #replaceFrom(from: NodeId, group: GroupId, file: ChangeFile): Promise<void> {
    return this.#parts.exchange.receiver.exclusively(group, async (parts) => {
      const history = [{ from: 0, to: OPEN_END }];
      const changes = [{ from: file.to, to: OPEN_END }];
      // For its offer, the other node saves the changes that it has only in memory.
      await parts.link.ask(from, { kind: 'offer', group, hasEnded: false, history, changes });
      const item = { kind: 'changes', from: file.from, to: file.to } as const;
      using downloaded = await downloadItem(parts, { from, group, item });
      await finished(this.#install(group, file, downloaded.path));
    });
  }

  *#install(group: GroupId, file: ChangeFile, source: string): Task<void> {
    const { disk } = this.#parts.node.opened;
    this.#checkUnchanged(group, file);
    disk.rename(source, file.path);
    const custody = custodyOf(this.#parts, group);
    if (custody.kind === 'open') custody.machine.changes.files.reload(file.path);
    yield directorySynced(disk, parentOf(file.path));
  }

  #checkUnchanged(group: GroupId, file: ChangeFile): void {
    const isSame = this.#filesOf(group).some(
      ({ path, to }) => path === file.path && to === file.to,
    );
    if (!isSame) throw changing();
  }

  /** A deleted file looks like one that has expired. Only the other nodes can tell them apart. */
  async #fetchOlder(record: DatabaseRecord): Promise<void> {
    const { kind } = await this.#parts.exchange.receiver.fetch(record.id, null);
    if (kind === 'complete' || kind === 'declined')
      this.#starts.set(record.id, this.#startOf(record));
  }

  /** Returns from where the changes have no gap, or 0 if older ones would hardly fit. */
  #startOf({ id, settings }: DatabaseRecord): Index {
    const files = this.#parts.node.formerChanges.filesOf(id);
    const unsaved = { from: savedStateOf(this.#parts, id).index, to: OPEN_END };
    const start = unbrokenFrom(joinRanges([...files, unsaved]));
    const bytes = files.filter(({ to }) => to > start).reduce((sum, one) => sum + one.bytes, 0);
    return 2 * bytes < (settings.changesMaxBytes || Infinity) ? start : 0;
  }
}
