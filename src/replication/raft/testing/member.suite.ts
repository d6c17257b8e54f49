import { must } from '../../../base/pure/assert.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { Sfc32 } from '../../../base/pure/prng.ts';
import { EMPTY_CONFIG } from '../config-codec.ts';
import type { Config } from '../config.ts';
import type { Deferred, Effects, SnapshotMark, SnapshotRequest, Write } from '../effects.ts';
import type { Entry, HardState, Index } from '../entry.ts';
import type { Message } from '../message.ts';
import { Raft } from '../raft.ts';
import type { RaftOptions } from '../raft.ts';

/** A member's durable state, which survives a crash. */
export interface Image {
  hardState: HardState;
  mark: SnapshotMark;
  entries: Entry[];
  commit: Index;
  recovering: boolean;
}

/** Returns the durable state of a new node. */
export function emptyImage(config: Config = EMPTY_CONFIG): Image {
  return {
    hardState: { term: 0, vote: null },
    mark: { index: 0, term: 0, config },
    entries: [],
    commit: 0,
    recovering: false,
  };
}

/** The callbacks through which a test node reports its actions, such as sending a message. */
export interface MemberPort {
  send(message: Message): void;
  /** Called before the member performs a batch of actions that Raft has requested. */
  onEffects(member: Member, effects: Effects): void;
}

/**
 * A Raft core with a minimal driver, a simulated disk and a state machine. If `autoIo` is false,
 * disk writes stay pending until `finishWrites` is called, and a crash loses them.
 */
export class Member {
  readonly id: NodeId;
  readonly port: MemberPort;
  readonly options: RaftOptions;
  image: Image;
  raft: Raft;
  /** The test state machine, which is simply the list of applied entries. */
  machine: Entry[] = [];
  writes: Write[] = [];
  held: Deferred[] = [];
  /** Whether disk writes complete immediately. If false, they wait for `finishWrites`. */
  autoIo = true;
  running = true;
  wantedSnapshots: SnapshotRequest[] = [];
  #starts = 0;
  #done = 0;
  /** A received snapshot. It replaces the state machine once the snapshot is stored on disk. */
  #incoming: Entry[] = [];

  constructor(options: RaftOptions, image: Image, port: MemberPort, now: number) {
    this.id = options.id;
    this.options = options;
    this.image = image;
    this.port = port;
    this.raft = this.#boot(now);
  }

  /** Index of the last entry applied to the state machine. */
  get applied(): Index {
    return this.machine.length;
  }

  /** Performs all actions that Raft has requested, such as sending messages and writing to disk. */
  drain(): void {
    for (;;) {
      const effects = this.raft.takeEffects();
      if (effects === null) return;
      this.port.onEffects(this, effects);
      this.#carry(effects);
    }
  }

  /** Completes the oldest `count` pending writes, making them durable. */
  finishWrites(count: number = this.writes.length): void {
    for (let at = 0; at < count; at++) {
      const write = this.writes.shift();
      if (write === undefined) return;
      this.#persist(write);
      this.#done = write.ticket;
      this.raft.ioDone(write.ticket);
    }
    const { held } = this;
    this.held = [];
    for (const deferred of held) this.#sendAfter(deferred);
  }

  /** Simulates a crash. `survive` is how many of the oldest pending writes still reach the disk. */
  crash(survive = 0): void {
    for (const write of this.writes.slice(0, survive)) this.#persist(write);
    this.writes = [];
    this.held = [];
    this.wantedSnapshots = [];
    this.running = false;
  }

  /** Restarts the member, with its state machine rolled back to index `applied`. */
  restart(now: number, applied: Index = this.applied): void {
    const { image } = this;
    this.machine.length = Math.min(this.applied, Math.max(applied, image.mark.index));
    this.running = true;
    this.raft = this.#boot(now);
  }

  /** Receives a snapshot of another member's state machine. */
  receiveSnapshot(from: Member): boolean {
    const index = from.applied;
    const term = must(from.raft.term(index), () => `${from.id} does not know the term of ${index}`);
    const config = must(from.raft.configAt(index), () => `No configuration at ${index}`);
    const installed = this.raft.snapshotReceived({ index, term, config });
    if (installed) this.#incoming = from.machine.slice(0, index);
    return installed;
  }

  #boot(now: number): Raft {
    const { image } = this;
    this.#done = 0;
    this.#starts++;
    let seed = this.#starts;
    for (const letter of this.id) seed = (seed * 31 + (letter.codePointAt(0) ?? 0)) | 0;
    const restored = { ...image, entries: [...image.entries], applied: this.applied };
    return new Raft(this.options, restored, new Sfc32(seed, this.#starts), now);
  }

  #carry(effects: Effects): void {
    for (const message of effects.sendNow) this.port.send(message);
    if (effects.recovering === true) this.image.recovering = true;
    if (effects.recovering === false) this.image.recovering = false;
    if (effects.write !== null) this.writes.push(effects.write);
    this.held.push(...effects.sendAfter);
    if (effects.apply !== null) this.#apply(effects.apply);
    this.wantedSnapshots.push(...effects.snapshots);
    if (this.autoIo) this.finishWrites();
  }

  #persist(write: Write): void {
    persist(this.image, write);
    if (write.installed !== null) this.machine = this.#incoming;
  }

  #sendAfter(deferred: Deferred): void {
    if (deferred.ticket <= this.#done) this.port.send(deferred.message);
    else this.held.push(deferred);
  }

  #apply({ after, through }: { readonly after: Index; readonly through: Index }): void {
    if (after !== this.applied)
      throw new Error(`Cannot apply entries after ${after}: the last applied is ${this.applied}`);
    for (const entry of this.raft.entries(after, through)) this.machine.push(entry);
    this.raft.applied(through);
  }
}

function persist(image: Image, write: Write): void {
  if (write.hardState !== null) image.hardState = write.hardState;
  if (write.installed !== null) {
    image.mark = write.installed;
    image.entries = [];
  }
  const [first] = write.entries;
  if (first !== undefined) {
    image.entries.length = first.index - image.mark.index - 1;
    for (const entry of write.entries) image.entries.push(entry);
  }
  if (write.compacted !== null) {
    image.entries = image.entries.slice(write.compacted.index - image.mark.index);
    image.mark = write.compacted;
  }
  image.commit = Math.max(write.commit, image.mark.index);
}
