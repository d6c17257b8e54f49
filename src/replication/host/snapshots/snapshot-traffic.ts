import { must } from '../../../base/pure/assert.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import { messageOf, type QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { Scope } from '../../../base/system/scope.ts';
import type { Snapshot } from '../../journal/snapshot-file.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import { smallerCopyBytesMax } from '../../journal/transfer-room.ts';
import type { Answer, Calls } from '../../peer/calls.ts';
import type { Transport } from '../../peer/transport.ts';
import type { SnapshotMark, SnapshotRequest } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';
import type { Machine } from '../../replica/machine.ts';
import type { Measures } from '../../replica/measures.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { EntryBlobs } from '../entry-blobs.ts';
import type { Handoff } from '../handoff/handoff.ts';
import { HandoffSender } from '../handoff/sender.ts';
import { snapshotForWitness, WitnessSnapshots } from '../handoff/snapshots.ts';
import { CLUSTER_GROUP, isWitness, type NodeJournal } from '../node-ports.ts';
import type { StateGuard } from '../state-guard.ts';
import { CatchUp } from './catch-up.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';
import { SnapshotSource } from './snapshot-source.ts';
import { decodeAnswer, decodePiece, encodeAnswer, encodePiece } from './snapshot-wire.ts';

/** Interval at which a node with a damaged database asks the leader for a snapshot. */
const ASK_MS = 500;

/** Timeout for sending a snapshot to a witness, a node that stores the log but no database. */
const MARK_MS = 5000;

/** The `Hello.entryFormat` from which a leader reads the size limit of a request for a snapshot. */
const SMALLER_COPY_FORMAT = 9;

/** The placeholder hash of an empty snapshot, which is sent to nodes that store no database. */
const NO_HASH = '0'.repeat(64);

/** Sends and receives the snapshots of a group. */
export class SnapshotTraffic {
  readonly #replica: Replica;
  readonly #machine: Pick<Machine, 'bytes'>;
  readonly #journal: Pick<NodeJournal, 'lendSpare'> | undefined;
  readonly #source: SnapshotSource;
  readonly #store: SnapshotStore;
  readonly #calls: Calls;
  readonly #scope: Scope;
  readonly #entryBlobs: () => EntryBlobs | null;
  readonly #stateGuard: (() => StateGuard) | undefined;
  readonly #logger: Logger;
  readonly #measures: Measures;
  readonly #group: GroupId;
  readonly #onUnusable: (error: QuorliteError) => void;
  readonly #transport: Transport;
  readonly #isStuck: (id: NodeId) => boolean;
  /** Both are null unless this node is a witness. */
  readonly #witness: WitnessSnapshots | null = null;
  readonly #handoffSender: HandoffSender | null = null;
  readonly #catchUp: CatchUp;
  readonly #receiver: SnapshotReceiver;

  constructor(options: {
    readonly replica: Replica;
    readonly machine: Machine;
    readonly store: SnapshotStore;
    readonly journal?: Pick<NodeJournal, 'lendSpare'>;
    readonly calls: Calls;
    /** Returns null if the group has no blobs. */
    readonly entryBlobs: () => EntryBlobs | null;
    readonly stateGuard?: (() => StateGuard) | undefined;
    readonly clock: Clock;
    readonly logger: Logger;
    readonly measures: Measures;
    readonly pieceBytes: number;
    readonly transport: Transport;
    readonly isStuck: (id: NodeId) => boolean;
    /** Null unless this node is a witness. */
    readonly handoff: Handoff | null;
    /**
     * Called if the snapshot needed to finish an interrupted installation is damaged. The node must
     * then stop.
     */
    readonly onUnusable: (error: QuorliteError) => void;
  }) {
    this.#replica = options.replica;
    this.#machine = options.machine;
    this.#journal = options.journal;
    this.#group = options.replica.group;
    this.#scope = new Scope(options);
    this.#source = new SnapshotSource({ ...options, scope: this.#scope });
    this.#store = options.store;
    this.#calls = options.calls;
    this.#entryBlobs = options.entryBlobs;
    this.#stateGuard = options.stateGuard;
    this.#logger = options.logger;
    this.#measures = options.measures;
    this.#onUnusable = options.onUnusable;
    this.#transport = options.transport;
    this.#isStuck = options.isStuck;
    const { handoff } = options;
    if (handoff !== null) {
      const minimum = { index: 0, term: 0 };
      const sendBase = (to: NodeId): void => this.#catchUp.start({ to, minimum });
      this.#witness = new WitnessSnapshots(handoff, options.replica, options.store);
      this.#handoffSender = new HandoffSender({
        ...options,
        handoff,
        sendBase,
        scope: this.#scope,
      });
    }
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
    // A crash may have left a snapshot that was installed. Earlier releases kept them, too.
    this.#prune(options.machine.applied);
  }

  /** Sends a snapshot to a follower that needs entries which are no longer in the log. */
  send(request: SnapshotRequest): void {
    const to = this.#replica.core.config.members.find(({ id }) => id === request.to);
    if (this.#handoffSender !== null) this.#handoffSender.start(request.to);
    else if (to !== undefined && isWitness(to, this.#group)) this.#sendToWitness(request);
    else this.#catchUp.start(request);
  }

  /** Completes a snapshot installation that a crash interrupted. */
  finish(snapshot: Snapshot): void {
    this.#receiver.finishing(true);
    this.#replica.repair.hold();
    this.#source.pause();
    if (this.#store.isNew(snapshot)) this.#source.onFounded(snapshot);
    this.#store.verifyUnlessNew(snapshot, (error) => {
      if (this.#scope.isStopped) return;
      if (error !== null) {
        // The snapshot is damaged, so stop the node. When restarted, it requests a new snapshot.
        this.#onUnusable(error);
        return;
      }
      this.#replaceState(snapshot.path, (index) => {
        this.#receiver.finishing(false);
        this.#logger.info?.('Finished the installation of a snapshot', { index });
      });
    });
  }

  /** Keeps requesting a snapshot from the leader while the local state is damaged. */
  repair(): void {
    if (this.#scope.isStopped || !this.#replica.damaged) return;
    this.#askForCopy();
    this.#scope.after(ASK_MS, () => this.repair());
  }

  /** Asks the leader for a snapshot that has at least the entry `index`. */
  askForCopy(index: Index): void {
    this.#askLeader(new ByteWriter(8).u53(index).copy());
  }

  /** Asks for a snapshot beyond the end of the log, of at most half the size of the state. */
  askForSmallerCopy(): void {
    const { leader } = this.#replica.leadership;
    const hello = this.#transport.connected().find(({ id }) => id === leader);
    if (hello === undefined || hello.entryFormat < SMALLER_COPY_FORMAT) return;
    const index = this.#replica.core.last + 1;
    const bytesMax = smallerCopyBytesMax(this.#stateBytes);
    this.#askLeader(new ByteWriter(16).u53(index).u53(bytesMax).copy());
  }

  close(): void {
    this.#scope.stop();
  }

  get #stateBytes(): number {
    return this.#machine.bytes ?? 0;
  }

  #askLeader(body: Uint8Array): void {
    const { leader } = this.#replica.leadership;
    if (leader === null || this.#replica.isLeader) return;
    const question = { group: this.#group, topic: TOPIC.copy, body, timeoutMs: ASK_MS };
    this.#calls.call(leader, question, () => {});
  }

  #sendToWitness(request: SnapshotRequest): void {
    const connected = this.#transport.connected().map(({ id }) => id);
    const receiving = connected.filter((id) => !this.#catchUp.hasFailed(id) && !this.#isStuck(id));
    const needed = snapshotForWitness(this.#replica.raft, receiving);
    if (needed === 'position') this.#sendMark(request.to);
    else if (needed === 'content') this.#catchUp.start(request);
    else this.#replica.snapshotStatus(request.to, false);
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
   * Asks for a snapshot that includes every write this node has applied. With an older snapshot,
   * clients could read older data than they have already seen.
   */
  #askForCopy(): void {
    this.askForCopy(this.#lastCommand());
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
    return core.lastCommand(applied);
  }

  #onCopyAsked(from: NodeId, body: Uint8Array, answer: Answer): void {
    const reader = new ByteReader(body);
    const index = reader.u53();
    const isSmallEnough = reader.left === 0 || this.#stateBytes <= reader.u53();
    const mayProvide = this.#replica.isLeader && this.#witness === null && isSmallEnough;
    if (reader.failed || !mayProvide || this.#replica.applied < index) {
      answer('not-leader: This node cannot provide the requested snapshot', NO_BYTES);
      return;
    }
    this.#catchUp.start({ to: from, minimum: { index, term: 0 } });
    answer(null, NO_BYTES);
  }

  #makeCatchUp(pieceBytes: number): CatchUp {
    return new CatchUp({
      pieceBytes,
      scope: this.#scope,
      port: {
        provide: (minimum, done) => {
          if (this.#witness === null) this.#source.provide(minimum, done);
          else done(this.#witness.provideBase());
        },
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
        isLogOverlong: () =>
          this.#replica.repair.isLogOverlong || this.#entryBlobs()?.isShortOfSpace === true,
        finished: (to, ok) => {
          if (ok) this.#measures.snapshotsSent++;
          this.#replica.snapshotStatus(to, ok);
        },
      },
    });
  }

  #prune(through: Index): void {
    // The group may be open again, and installing one of them.
    if (this.#scope.isStopped) return;
    // The handoff of a witness decides how long its base stays.
    if (this.#witness !== null) return;
    try {
      this.#store.prune(this.#group, through);
    } catch (error) {
      this.#logger.warn?.('Cannot delete old snapshots', { reason: messageOf(error) });
    }
  }

  #makeIntake(): SnapshotReceiver {
    return new SnapshotReceiver({
      group: this.#group,
      store: this.#store,
      scope: this.#scope,
      witness: this.#witness,
      port: {
        commit: () => this.#replica.core.commit,
        repairing: () => this.#replica.damaged,
        applied: () => this.#lastCommand(),
        stateBytes: () => this.#stateBytes,
        tooOld: () => {
          // The leader offered a snapshot that is older than this node's database. The leader
          // cannot detect that, because it tracks only this node's log. Ask for a newer snapshot,
          // or the leader would keep offering the same one.
          this.#askForCopy();
        },
        fetchEntryBlobs: (path) => {
          const entryBlobs = this.#entryBlobs();
          if (entryBlobs === null) return null;
          if (this.#witness !== null) return this.#witness.fetchEntryBlobs(entryBlobs, path);
          return entryBlobs.fetchForSnapshot(this.#group, path);
        },
        keepOldState: () => this.#stateGuard?.().beforeSnapshot(this.#group) ?? null,
        onNoRoom: (index) => {
          this.#replica.room.onRefusal(index);
          this.#stateGuard?.().onNoRoom(this.#group);
        },
        borrow: (loan) => this.#journal?.lendSpare?.(loan),
        discard: () => this.#prune(Infinity),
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
        this.#prune(Infinity);
        done('ignored');
        return;
      }
      this.#replaceState(path, () => done('installed'));
    });
  }

  #replaceState(path: string, done: (applied: Index) => void): void {
    this.#measures.copiesInstalled++;
    if (this.#group !== CLUSTER_GROUP) this.#measures.dataCopiesInstalled++;
    this.#source.pause();
    this.#replica.repair.replaceState(path, (applied) => {
      this.#prune(Infinity);
      this.#source.resume();
      this.#entryBlobs()?.onReplaced(this.#group);
      done(applied);
    });
  }
}
