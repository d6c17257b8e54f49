import { must } from '../../../base/pure/assert.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import { messageOf, type QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import type { Snapshot } from '../../journal/snapshot-file.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import type { Answer, Calls } from '../../peer/calls.ts';
import type { SnapshotMark, SnapshotRequest } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';
import type { Machine } from '../../replica/machine.ts';
import type { Measures } from '../../replica/measures.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { CLUSTER_GROUP, isWitness } from '../node-ports.ts';
import { CatchUp } from './catch-up.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { decodeAnswer, decodePiece, encodeAnswer, encodePiece } from './snapshot-wire.ts';

/** Interval at which a node with a damaged database asks the leader for a snapshot. */
const ASK_MS = 500;

/** Timeout for sending a snapshot to a witness, a node that stores the log but no database. */
const MARK_MS = 5000;

/** How many snapshots of a group stay on disk. Each is as large as the database. */
const SNAPSHOTS_KEPT = 2;

/** The placeholder hash of an empty snapshot, which is sent to nodes that store no database. */
const NO_HASH = '0'.repeat(64);

/** The result of requesting a snapshot, which is either the snapshot or an error message. */
type Provided = { readonly snapshot: Snapshot } | { readonly error: string };

/** Sends and receives the snapshots of a group. */
export class SnapshotTraffic {
  readonly #replica: Replica;
  readonly #machine: Machine;
  readonly #store: SnapshotStore;
  readonly #calls: Calls;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #measures: Measures;
  readonly #group: GroupId;
  readonly #onUnusable: (error: QuorliteError) => void;
  readonly #isWitness: boolean;
  readonly #catchUp: CatchUp;
  readonly #receiver: SnapshotReceiver;
  #taking: ((outcome: Provided) => void)[] = [];
  #closed = false;

  constructor(options: {
    readonly replica: Replica;
    readonly machine: Machine;
    readonly store: SnapshotStore;
    readonly calls: Calls;
    readonly clock: Clock;
    readonly logger: Logger;
    readonly measures: Measures;
    readonly pieceBytes: number;
    /** Whether this node is a witness, which stores no snapshot data. */
    readonly isWitness: boolean;
    /**
     * Called if the snapshot needed to finish an interrupted installation is damaged. The node must
     * then stop.
     */
    readonly onUnusable: (error: QuorliteError) => void;
  }) {
    this.#replica = options.replica;
    this.#group = options.replica.group;
    this.#machine = options.machine;
    this.#store = options.store;
    this.#calls = options.calls;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#measures = options.measures;
    this.#onUnusable = options.onUnusable;
    this.#isWitness = options.isWitness;
    this.#catchUp = this.#makeCatchUp(options.pieceBytes);
    this.#receiver = this.#makeIntake();
    this.#calls.handle(this.#group, TOPIC.snapshot, (_from, body, answer) => {
      const piece = decodePiece(body);
      if (piece === null) answer('invalid-request: Malformed snapshot chunk', NO_BYTES);
      else this.#receiver.onPiece(piece, (said) => answer(null, encodeAnswer(said)));
    });
    this.#calls.handle(this.#group, TOPIC.copy, (from, body, answer) => {
      this.#onCopyAsked(from, body, answer);
    });
  }

  /** Sends a snapshot to a follower that needs entries which are no longer in the log. */
  send(request: SnapshotRequest): void {
    const to = this.#replica.core.config.members.find(({ id }) => id === request.to);
    if (to !== undefined && isWitness(to, this.#group)) this.#sendMark(to.id);
    else this.#catchUp.start(request);
  }

  /** Completes a snapshot installation that a crash interrupted. */
  finish(snapshot: Snapshot): void {
    this.#receiver.finishing(true);
    this.#replica.repair.hold();
    this.#store.verify(snapshot, (error) => {
      if (this.#closed) return;
      if (error !== null) {
        // The snapshot is damaged, so stop the node. When restarted, it requests a new snapshot.
        this.#onUnusable(error);
        return;
      }
      this.#countInstalled();
      this.#replica.repair.replaceState(snapshot.path, (index) => {
        this.#receiver.finishing(false);
        this.#logger.info?.('Finished the installation of a snapshot', { index });
      });
    });
  }

  /** Keeps requesting a snapshot from the leader while the local state is damaged. */
  repair(): void {
    if (this.#closed || !this.#replica.damaged) return;
    this.#askForCopy();
    this.#clock.after(ASK_MS, () => {
      this.repair();
    });
  }

  close(): void {
    this.#closed = true;
    this.#catchUp.close();
  }

  /**
   * Sends an empty snapshot to a witness. A witness stores the log but no database, so it only
   * needs to learn the position at which the leader's log begins.
   */
  #sendMark(to: NodeId): void {
    const start = this.#replica.core.first - 1;
    const mark = must(
      this.#replica.core.markAt(start),
      () => `The term or configuration at the start of the log (index ${start}) is unknown`,
    );
    const body = encodePiece({ mark, hash: NO_HASH, size: 0, offset: 0, bytes: NO_BYTES });
    const question = { group: this.#group, topic: TOPIC.snapshot, body, timeoutMs: MARK_MS };
    this.#calls.call(to, question, (result) => {
      const isInstalled = result.ok && decodeAnswer(result.body).kind === 'installed';
      this.#replica.snapshotStatus(to, isInstalled);
    });
  }

  /**
   * Asks the leader for a snapshot that includes every write this node has applied. With an older
   * snapshot, clients could read older data than they have already seen.
   */
  #askForCopy(): void {
    const { leader } = this.#replica.leadership;
    if (leader === null || this.#replica.isLeader) return;
    const body = new ByteWriter(8).u53(this.#lastCommand()).copy();
    const question = { group: this.#group, topic: TOPIC.copy, body, timeoutMs: ASK_MS };
    this.#calls.call(leader, question, () => {});
  }

  /**
   * Returns the log index of the last write that this node has applied. A snapshot that repairs
   * this node must reach that index. Later no-op and configuration entries are ignored, because the
   * leader's snapshots also end at the last write.
   */
  #lastCommand(): Index {
    const { applied, core } = this.#replica;
    const start = core.first - 1;
    if (applied <= start || applied > core.commit) return applied;
    return core.entries(start, applied).findLast(({ kind }) => kind === 'normal')?.index ?? start;
  }

  #onCopyAsked(from: NodeId, body: Uint8Array, answer: Answer): void {
    const reader = new ByteReader(body);
    const index = reader.u53();
    if (reader.failed || !this.#replica.isLeader || this.#replica.applied < index) {
      answer('not-leader: This node cannot provide the requested snapshot', NO_BYTES);
      return;
    }
    this.#catchUp.start({ to: from, minimum: { index, term: 0 } });
    answer(null, NO_BYTES);
  }

  #makeCatchUp(pieceBytes: number): CatchUp {
    return new CatchUp({
      pieceBytes,
      clock: this.#clock,
      logger: this.#logger,
      port: {
        provide: (minimum, done) => {
          this.#provide(minimum, done);
        },
        open: (snapshot) => this.#store.read(snapshot),
        verify: (snapshot, done) => this.#store.verify(snapshot, done),
        ask: (to, body, timeoutMs, done) => {
          const question = { group: this.#group, topic: TOPIC.snapshot, body, timeoutMs };
          this.#calls.call(to, question, (result) => {
            done(result.ok ? { body: result.body } : { error: result.message });
          });
        },
        pin: (to, index) => {
          this.#replica.pin(to, index);
        },
        unpin: (to) => {
          this.#replica.unpin(to);
        },
        finished: (to, ok) => {
          if (ok) this.#measures.snapshotsSent++;
          this.#replica.snapshotStatus(to, ok);
        },
      },
    });
  }

  /**
   * Passes a snapshot to `done`. Its index is at least `minimum`, and the log still contains every
   * entry after that index. A new snapshot is taken only if no stored one meets these conditions.
   */
  #provide(minimum: Index, done: (outcome: Provided) => void): void {
    const least = Math.max(minimum, this.#replica.core.first - 1);
    const newest = this.#store.newest(this.#group);
    const stored = newest !== null && newest.position.index >= least ? newest : undefined;
    if (stored !== undefined) {
      this.#clock.defer(() => {
        done({ snapshot: stored });
      });
      return;
    }
    this.#taking.push(done);
    if (this.#taking.length === 1) this.#take();
  }

  #take(): void {
    const local = this.#store.begin(this.#group);
    // Prevent log compaction until the snapshot's index is known.
    this.#replica.pin('snapshot', this.#replica.core.first - 1);
    this.#machine.snapshot(local.path, (outcome) => {
      const mark = outcome.ok ? this.#replica.core.markAt(outcome.index) : null;
      if (mark === null) {
        this.#store.abandon(local);
        const reason = outcome.ok
          ? 'the log no longer contains the entry at which the snapshot was taken'
          : outcome.reason;
        this.#taken({ error: reason });
        return;
      }
      const { index, term, config } = mark;
      this.#store.finish(local, { position: { index, term }, config }, (error, snapshot) => {
        if (snapshot !== null) this.#taken({ snapshot });
        else this.#taken({ error: error?.message ?? 'the snapshot could not be stored' });
      });
    });
  }

  #taken(outcome: Provided): void {
    const waiting = this.#taking;
    this.#taking = [];
    for (const done of waiting) done(outcome);
    this.#replica.unpin('snapshot');
    if ('snapshot' in outcome) this.#prune();
  }

  #prune(): void {
    try {
      this.#store.prune(this.#group, SNAPSHOTS_KEPT);
    } catch (error) {
      this.#logger.warn?.('Cannot delete old snapshots', { reason: messageOf(error) });
    }
  }

  #makeIntake(): SnapshotReceiver {
    return new SnapshotReceiver({
      group: this.#group,
      store: this.#store,
      logger: this.#logger,
      isWitness: this.#isWitness,
      port: {
        commit: () => this.#replica.core.commit,
        repairing: () => this.#replica.damaged,
        applied: () => this.#lastCommand(),
        tooOld: () => {
          // The leader offered a snapshot that is older than this node's database. The leader
          // cannot detect that, because it tracks only this node's log. Ask for a newer snapshot,
          // or the leader would keep offering the same one.
          this.#askForCopy();
        },
        install: (mark, path, done) => {
          this.#install(mark, path, done);
        },
      },
    });
  }

  #install(
    mark: SnapshotMark,
    path: string,
    done: (outcome: 'installed' | 'ignored') => void,
  ): void {
    this.#replica.repair.install(mark, (accepted) => {
      if (!accepted && !this.#replica.damaged) {
        this.#prune();
        done('ignored');
        return;
      }
      this.#countInstalled();
      this.#replica.repair.replaceState(path, () => {
        this.#prune();
        done('installed');
      });
    });
  }

  #countInstalled(): void {
    this.#measures.copiesInstalled++;
    if (this.#group !== CLUSTER_GROUP) this.#measures.dataCopiesInstalled++;
  }
}
