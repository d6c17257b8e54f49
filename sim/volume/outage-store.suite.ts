import { DatabaseSync } from 'node:sqlite';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { ManualClock } from '../../src/base/pure/manual-clock.ts';
import { Scope } from '../../src/base/system/scope.ts';
import type { Change } from '../../src/cluster/catalog/ask.ts';
import type { HoldKind } from '../../src/volume/core/holds.ts';
import {
  PAGE_BYTES,
  type Reading,
  type StoreRequest,
  type VolumeStart,
} from '../../src/volume/core/protocol.ts';
import { statedBytes } from '../../src/volume/core/sqlite-format.ts';
import { type Shipment, VolumeQueue } from '../../src/volume/store/queue.ts';
import type { VolumeBatch } from '../../src/volume/store/volume-batch.ts';
import { volumeLimits } from '../../src/volume/tables/limits.ts';
import { METADATA_TABLES, storeInode } from '../../src/volume/tables/metadata-schema.ts';
import { MetadataTable } from '../../src/volume/tables/metadata-table.ts';
import { pagesOfPart } from '../../src/volume/tables/page-parts.ts';
import { Content } from './folder.ts';
import { AMPLE } from './kernel.ts';
import { Crash, ROOT_INODE } from './memory-store.suite.ts';

/**
 * A node's real queue and tables, before a cluster that can lose its majority. The first
 * transaction of an outage enters the leader's log, and commits after the application was killed.
 */
export class OutageStore {
  readonly clock: ManualClock = new ManualClock();
  readonly notices: string[] = [];
  hasMajority = true;
  /** The machine dies when the cluster has this many more transactions. */
  transactionsLeft = Infinity;
  /** How often a call has waited. */
  waits = 0;
  #queue: VolumeQueue;
  #scope = new Scope({ clock: this.clock, logger: silentLogger });
  #tenures = 0;
  readonly #folder = new DatabaseSync(':memory:');
  readonly #databases = new Map<string, Content>();
  readonly #table = new MetadataTable(
    {
      change: (changes: readonly Change[]) => Promise.resolve(this.#run(changes)),
      select: (...query: Change) => Promise.resolve(this.#run([query])),
      writtenIndex: 0,
    },
    null,
  );

  constructor() {
    this.#run([
      ...METADATA_TABLES,
      ['INSERT INTO volume (format) VALUES (1)'],
      storeInode(ROOT_INODE),
    ]);
    this.#queue = this.#newQueue();
  }

  /** Kills the application, and begins a tenure with a majority. */
  async start(): Promise<VolumeStart> {
    this.#scope.stop(new Crash());
    this.#scope = new Scope({ clock: this.clock, logger: silentLogger });
    this.#queue = this.#newQueue();
    this.hasMajority = true;
    await this.#table.clean();
    const tokenPrefix = `${this.#tenures++}.`;
    return {
      ...(await this.#table.summary()),
      limits: { ...volumeLimits(), queuedPages: Infinity },
      tokenPrefix,
      hostNames: null,
    };
  }

  async handle(request: StoreRequest): Promise<unknown> {
    const queue = this.#queue;
    this.#scope.signal.throwIfAborted();
    if (request.kind === 'question' && request.question.kind === 'pause') return null;
    if (request.kind === 'question') return await queue.answer(request.question as Reading);
    if (request.kind === 'notice') this.notices.push(request.subject);
    else queue.take(request);
    queue.durableCount.onTaken(queue.newest);
    return await queue.room();
  }

  /** Its limits let no commit be staged. */
  useScratch(): never {
    throw new Error('A commit was staged');
  }

  holdReply(until: HoldKind): Promise<void> {
    if (until !== 'pace') this.waits++;
    return this.#queue.holdReply(until);
  }

  /** Resolves when the proxy lets an answer pass that the application gives now. */
  async answer(): Promise<void> {
    await this.#queue.durableCount.reach(this.#queue.durableCount.taken);
  }

  /** Lets time pass, and the cluster do all that it can. */
  async pass(ms: number): Promise<void> {
    await nextTurn();
    this.clock.advance(ms);
    await nextTurn();
  }

  #newQueue(): VolumeQueue {
    const send = async (shipment: Shipment): Promise<void> => {
      await this.#commit(shipment);
      this.transactionsLeft--;
      if (!this.hasMajority || this.transactionsLeft === 0) throw new Crash();
    };
    const read = (question: Reading) => this.#read(question);
    return new VolumeQueue({ send, read, scope: this.#scope, allowsJoint: () => false });
  }

  async #commit(shipment: Shipment): Promise<void> {
    if (shipment.kind === 'probe') return;
    if (shipment.kind === 'task') return await shipment.run();
    if (shipment.kind === 'batch') return await this.#commitBatch(shipment);
    let content = this.#databases.get(shipment.token) ?? new Content();
    // Only a file that was bytes is reloaded here, so nothing reads the old pages.
    if (shipment.kind === 'reload') content = new Content();
    if (shipment.kind === 'fill') content = content.written(content.size, shipment.data);
    this.#databases.set(shipment.token, content);
  }

  async #commitBatch({ files, commits }: VolumeBatch): Promise<void> {
    if (files !== null) await this.#table.commit(files, []);
    for (const [token, commit] of commits) {
      let content = this.#databases.get(token) ?? new Content();
      for (const [page, bytes] of pagesOfPart(Buffer.concat(commit.takeParts())))
        content = content.written((page - 1) * PAGE_BYTES, bytes);
      this.#databases.set(token, content.resized(statedBytes(content.read(0, 100))));
    }
  }

  async #read(question: Reading): Promise<unknown> {
    if (question.kind === 'room' || question.kind === 'space') return AMPLE[question.kind];
    if (question.kind === 'extent') return null;
    if (question.kind === 'seek') return await this.#table.seek(question);
    if (question.kind === 'list') return await this.#table.list(question);
    if (question.kind === 'bytes') return await this.#table.read(question);
    if (question.kind === 'keep version') throw new Error('No update is that large');
    const content = this.#databases.get(question.token) as Content;
    if (question.kind === 'page count') return content.size / PAGE_BYTES;
    return Buffer.concat(
      question.numbers.map((page) => content.read((page - 1) * PAGE_BYTES, PAGE_BYTES)),
    );
  }

  #run(changes: readonly Change[]) {
    return changes.map(([sql, ...values]) => this.#folder.prepare(sql).all(...values)).at(-1) ?? [];
  }
}
