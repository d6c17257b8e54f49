import { Journal } from '../../../src/replication/journal/journal.ts';
import { Calls } from '../../../src/replication/peer/calls.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { BlobCollection } from '../../../src/volume/store/blobs/collection.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import type { States } from '../states.ts';
import { BlobModel, type LiveNode } from './model.ts';

/** Less than a collector needs to fetch a blob again that it has deleted. */
const LOOK_MS = 400;

/** Compares the nodes with the model, and slows their work as a large volume would. */
export class BlobWatch {
  readonly model: BlobModel = new BlobModel();
  /** How long a collector takes between marking and deleting, and one answer with content. */
  markMs = 0;
  fetchMs = 0;
  pushLossPercent = 0;
  /** The content that all nodes have fetched, and the rounds that their collectors have begun. */
  fetchedBytes = 0;
  rounds = 0;
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #draw: Draw;

  constructor(cluster: Cluster, states: States) {
    this.#cluster = cluster;
    this.#states = states;
    this.#draw = cluster.world.drawFor('pushes');
    states.onNew = (group, state, pages) => this.model.onState(group, state, pages);
    this.#watchJournals();
    this.#watchRounds();
    this.#watchCalls();
    this.#look();
  }

  get nodes(): LiveNode[] {
    return this.#cluster.machines.flatMap((machine) => {
      const parts = machine.running && this.#states.partsOf(machine.running);
      return parts ? [{ machine, node: parts.node, clock: parts.clock }] : [];
    });
  }

  /** Returns the first complaint about a running node, or null. */
  complaintOf(check: (node: LiveNode) => string | null): string | null {
    return this.nodes.map(check).find((complaint) => complaint !== null) ?? null;
  }

  #look(): void {
    const { world } = this.#cluster;
    const complaint = this.complaintOf((node) => this.model.checkPresent(node));
    world.violate('blobs', complaint);
    world.clock.after(LOOK_MS, () => this.#look());
  }

  readonly #ownerOf = (part: Journal | Calls): LiveNode | undefined =>
    this.nodes.find(({ node: { opened } }) =>
      [opened.storage.journal, opened.calls].includes(part),
    );

  #watchJournals(): void {
    const { world } = this.#cluster;
    const { model } = this;
    const ownerOf = this.#ownerOf;
    intercept(Journal.prototype, 'append', (append) => {
      return function (this: Journal, group, write, done): void {
        const owner = ownerOf(this);
        if (owner) world.violate('blobs', model.checkEntries(owner.machine, write.entries));
        append.call(this, group, write, done);
      };
    });
  }

  #watchRounds(): void {
    const onRound = (): void => void this.rounds++;
    const delay = (journal: Journal, done: () => void): void =>
      this.#delay(journal, this.markMs, done);
    intercept(BlobCollection.prototype, 'run', (run) => {
      return function (this: BlobCollection): Promise<void> {
        onRound();
        return run.call(this);
      };
    });
    intercept(Journal.prototype, 'whenDurable', (whenDurable) => {
      return function (this: Journal, done): void {
        whenDurable.call(this, () => delay(this, done));
      };
    });
  }

  #watchCalls(): void {
    const isLost = (): boolean => this.#draw.percent(this.pushLossPercent);
    const deliver = (calls: Calls, bytes: number, done: () => void): void =>
      this.#delay(calls, this.fetchMs, () => {
        this.fetchedBytes += bytes;
        done();
      });
    intercept(Calls.prototype, 'call', (call) => {
      return function (this: Calls, to, question, done): () => void {
        if (question.topic === TOPIC.blobPush && isLost())
          return call.call(this, 'nobody', question, done);
        if (question.topic !== TOPIC.blobRead) return call.call(this, to, question, done);
        return call.call(this, to, question, (result) =>
          deliver(this, result.ok ? result.body.length : 0, () => done(result)),
        );
      };
    });
  }

  #delay(part: Journal | Calls, ms: number, done: () => void): void {
    const owner = this.#ownerOf(part);
    if (owner === undefined || ms === 0) done();
    else owner.clock.after(ms, done);
  }
}
