import { unreachable } from '../../base/pure/assert.ts';
import type { Timer } from '../../base/pure/clock.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { FORMAT_OF } from '../../database/state/entry.ts';
import { deposed } from '../../database/state/failure.ts';
import { pageAt } from '../../volume/core/page-set.ts';
import type {
  CommitStamp,
  DatabaseToken,
  Message,
  Notice,
  Question,
  StoreRequest,
  VolumeStart,
} from '../../volume/core/protocol.ts';
import { folderDatabaseOf } from '../catalog/names.ts';
import type { Catalog } from '../catalog/records.ts';
import type { Term } from '../control/term.ts';
import { CommitBatch } from './commit-batch.ts';
import { VolumeDatabases } from './databases.ts';
import { FolderBatch } from './folder-batch.ts';
import { FolderTable } from './folder-table.ts';
import { VolumeGate } from './gate.ts';
import { DatabaseReplaced, type TermParts, VolumeGroup, type VolumeParts } from './group.ts';
import { volumeLimits } from './limits.ts';
import { Filling, type NumberedPage, partOf } from './page-parts.ts';
import { Positions } from './positions.ts';
import { Shipper } from './shipper.ts';

/** Which volume to open, and for whom. */
export interface StoreOptions {
  readonly name: string;
  readonly term: Term;
  readonly hostNames: VolumeStart['hostNames'];
  readonly onNotice: (notice: Notice) => void;
}

/** A step for the database of a SQLite file. */
interface DatabaseShipment {
  readonly token: DatabaseToken;
  readonly bytes: number;
  readonly send: () => Promise<void>;
}

type Shipment = FolderBatch | CommitBatch | DatabaseShipment;

/** How often a store that waits for a change of the catalog looks whether it was closed. */
const LOOK_MS = 1000;

/** The stamp of a commit is stored with the next change of the folder, or else after this long. */
const STAMPS_MS = 1000;

/** A batch of this size does not linger, so an upload is replicated while it is written. */
const EARLY_BYTES = 262_144;

/** The cluster's side of one volume in one term: it commits what the core tells it, in order. */
export class VolumeStore {
  readonly name: string;
  readonly folder: VolumeGroup;
  readonly databases: VolumeDatabases;
  readonly gate: VolumeGate<Shipment>;
  /**
   * Aborted, with the reason, when the store fails or is closed. No waiting call may return then.
   */
  readonly ended: AbortSignal;
  readonly #ending = new AbortController();
  readonly #parts: TermParts;
  readonly #table: FolderTable;
  readonly #positions: Positions;
  readonly #shipper: Shipper<Shipment>;
  readonly #hostNames: StoreOptions['hostNames'];
  readonly #onNotice: StoreOptions['onNotice'];
  /** The parts of the commit whose last part has not arrived. */
  readonly #commit: Uint8Array[] = [];
  /** The stamps of commits that are not stored yet. */
  readonly #stamps = new Map<DatabaseToken, CommitStamp>();
  #stampsTimer: Timer | null = null;
  #filling = new Filling();
  #tidying: Promise<void> = Promise.resolve();
  #isTidyDue = false;
  /** Whether the messages come from a core. The gate must not count those of moving in. */
  #hasCore = false;

  /** The folder's database must exist. */
  constructor(parts: VolumeParts, { name, term, hostNames, onNotice }: StoreOptions) {
    this.name = name;
    this.ended = this.#ending.signal;
    this.#parts = { ...parts, term, signal: this.ended };
    this.#hostNames = hostNames;
    this.#onNotice = onNotice;
    this.folder = new VolumeGroup(
      this.#parts,
      parts.operations.get(folderDatabaseOf(name)).record.id,
    );
    this.databases = new VolumeDatabases(this.#parts, name, this.folder);
    this.#table = new FolderTable(this.folder);
    this.#positions = new Positions(this.folder, this.databases);
    const send = (shipment: Shipment): Promise<void> => this.#send(shipment);
    this.#shipper = new Shipper({ clock: parts.clock, send, ending: this.#ending });
    const ship = (awaited: Shipment): Promise<void> =>
      this.#shipper.durable((one) => one === awaited);
    this.gate = new VolumeGate(ship, this.ended);
    void this.#watch();
  }

  /** Deletes what earlier terms have left unfinished. */
  async clean(): Promise<void> {
    await this.#table.clean();
    this.#tidyLater();
  }

  /** Returns what a core starts from. It copies no content. */
  async start(): Promise<VolumeStart> {
    await this.#positions.start();
    await this.databases.discardOldJournals();
    await this.clean();
    this.#hasCore = true;
    return {
      ...(await this.#table.summary()),
      hostNames: this.#hostNames,
      limits: volumeLimits(),
      tokenPrefix: this.newToken(),
    };
  }

  /** Returns a token that no other term can have. */
  newToken(): DatabaseToken {
    return hexadecimal(this.#parts.random, 16);
  }

  /** Takes the core's next request, whose bytes it keeps. One call may run at a time. */
  async handle(request: StoreRequest): Promise<unknown> {
    this.ended.throwIfAborted();
    if (request.kind === 'question') return await this.#answer(request.question);
    this.#take(request);
    if (this.#hasCore) this.gate.onTaken(this.#shipper.newest);
    return await this.#shipper.room();
  }

  /** Resolves when a majority has all messages so far. */
  durable(): Promise<void> {
    return this.#shipper.durable();
  }

  /** Like `durable`, and also waits until the databases have the names of their files. */
  async settled(): Promise<void> {
    this.#storeStamps();
    await this.durable();
    await this.#tidying;
  }

  /** See `Shipper.pause`. */
  pause(ms: number): Promise<void> {
    return this.#shipper.pause(ms);
  }

  /** Sends nothing more. */
  close(reason: unknown = new Error('the volume is closed')): void {
    this.#ending.abort(reason);
  }

  #take(message: Message): void {
    switch (message.kind) {
      case 'changes': {
        const { open } = this.#shipper;
        const batch = open instanceof FolderBatch && !open.isFull ? open : this.#newBatch();
        for (const change of message.changes) batch.add(change);
        if (batch !== open) this.#shipper.add(batch);
        // `ended` reports a failure.
        if (batch.bytes >= EARLY_BYTES) this.durable().catch(() => {});
        return;
      }
      case 'create': {
        const { token, path } = message;
        this.#filling = new Filling();
        return this.#shipper.add({
          token,
          bytes: 0,
          send: () => this.databases.create(token, path),
        });
      }
      case 'fill':
        return this.#addFill(message);
      case 'commit':
        this.#takePages(message);
        if (!message.isLast) return;
        this.#stampsTimer ??= this.#parts.clock.after(STAMPS_MS, () => this.#storeStamps());
        this.#stamps.set(message.token, message.stamp);
        return;
      case 'notice':
        return this.#onNotice(message);
      default:
        unreachable(message);
    }
  }

  #takePages({ token, numbers, data, isLast }: Extract<Message, { kind: 'commit' }>): void {
    const pages = numbers.map((page, at): NumberedPage => [page, pageAt(data, at)]);
    if (isLast && this.#commit.length === 0) {
      const { open } = this.#shipper;
      const joins = open instanceof CommitBatch && open.accepts(token, data.length);
      const batch = joins ? open : new CommitBatch(token);
      batch.add(pages);
      if (!joins) this.#shipper.add(batch);
      return;
    }
    this.#commit.push(partOf(pages));
    if (isLast) this.#addCommit(token, this.#commit.splice(0));
  }

  #newBatch(): FolderBatch {
    const batch = new FolderBatch();
    for (const [token, stamp] of this.#stamps) batch.stamp(token, stamp);
    this.#stamps.clear();
    return batch;
  }

  #storeStamps(): void {
    this.#stampsTimer?.cancel();
    this.#stampsTimer = null;
    if (this.#stamps.size > 0 && !this.ended.aborted) this.#shipper.add(this.#newBatch());
  }

  #addFill({ token, data, isLast }: Extract<Message, { kind: 'fill' }>): void {
    const part = this.#filling.next(data, isLast);
    this.#shipper.add({ token, bytes: part.length, send: () => this.#positions.fill(token, part) });
  }

  #addCommit(token: DatabaseToken, parts: readonly Uint8Array[]): void {
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    this.#shipper.add({ token, bytes, send: () => this.#positions.commit(token, parts) });
  }

  /** The core lists a directory, and counts pages, before it changes them. Other reads may wait. */
  async #answer(question: Question): Promise<unknown> {
    switch (question.kind) {
      case 'list':
        return await this.#table.list(question);
      case 'takes xattrs':
        return this.#parts.agent.catalog.format >= FORMAT_OF.xattrs;
      case 'page count':
        return await this.databases.pageCountOf(question.token);
      case 'bytes':
        await this.#shipper.durable(
          (one) => one instanceof FolderBatch && one.changesBytesOf(question.ino),
        );
        return await this.#table.read(question);
      case 'pages':
        await this.#shipper.durable((one) => changesPages(one, question));
        return await this.databases.get(question.token).pages(question.numbers);
      default:
        return unreachable(question);
    }
  }

  async #send(shipment: Shipment): Promise<void> {
    if (shipment instanceof CommitBatch)
      return await this.#positions.commit(shipment.token, [shipment.part()]);
    if (!(shipment instanceof FolderBatch)) return await shipment.send();
    await this.#positions.changeFolder((positions) => this.#table.commit(shipment, positions));
    if (shipment.movesDatabases) this.#tidyLater();
  }

  #tidyLater(): void {
    if (this.#isTidyDue) return;
    this.#isTidyDue = true;
    const tidy = (): Promise<void> => {
      this.#isTidyDue = false;
      return this.databases.tidy();
    };
    this.#tidying = this.#tidying.then(tidy).catch((error: unknown) => this.close(error));
  }

  /** Ends the store as soon as the kernel's cache may differ from the cluster. */
  async #watch(): Promise<void> {
    const { agent, term } = this.#parts;
    const isOutdated = (catalog: Catalog): boolean =>
      term.isOver(catalog) || this.databases.isReplaced(catalog);
    while (!this.ended.aborted && !agent.isStopped && !(await agent.until(isOutdated, LOOK_MS)));
    if (agent.isStopped) this.close(new Error('its node has stopped'));
    else this.close(term.isOver(agent.catalog) ? deposed() : new DatabaseReplaced());
  }
}

function changesPages(shipment: Shipment, asked: Extract<Question, { kind: 'pages' }>): boolean {
  if (shipment instanceof FolderBatch || shipment.token !== asked.token) return false;
  return !(shipment instanceof CommitBatch) || shipment.changesAnyOf(asked.numbers);
}
