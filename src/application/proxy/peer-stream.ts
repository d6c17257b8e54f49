import { costOf, type Endpoint, type EndpointEvents, WINDOW_BYTES } from './endpoint.ts';
import { encodeStreamNote, type StreamNote, type StreamStep } from './stream-codec.ts';

/** How a stream reaches the other node. */
export interface StreamLink {
  /** Queues a note, and later calls `onSent` when it leaves the queue. */
  readonly send: (body: Uint8Array, onSent: (() => void) | null) => void;
  readonly forget: () => void;
}

/** The most data in one note. A stream queues about that much, so that all take turns. */
const NOTE_BYTES_MAX = 65_536;

/**
 * One proxied connection between two nodes. The sender stays within a window that the receiver
 * renews, so a slow client delays nothing else on the connection between the nodes.
 */
export class PeerStream implements Endpoint {
  readonly #id: number;
  readonly #link: StreamLink;
  readonly #opened = Promise.withResolvers<string | null>();
  #events: EndpointEvents | null = null;
  #closed: 'finished' | 'reset' | null = null;
  readonly #outgoing = {
    items: [] as (Uint8Array | 'end' | 'reset')[],
    sequence: 0,
    credit: WINDOW_BYTES,
    /** The cost of the data in the link's queue. */
    queued: 0,
    owesDrain: false,
    hasEnded: false,
  };
  readonly #incoming = {
    items: [] as (Uint8Array | 'end')[],
    sequence: 0,
    credit: WINDOW_BYTES,
    /** The cost of the data that was passed on since the last renewal of the window. */
    consumed: 0,
    isPaused: true,
    /** Whether a reset follows the items. They are then delivered without a pause. */
    isReset: false,
    hasEnded: false,
  };

  constructor(id: number, link: StreamLink) {
    this.#id = id;
    this.#link = link;
  }

  /** Resolves with null when the other node has reached the target, or with why the stream ends. */
  get opened(): Promise<string | null> {
    return this.#opened.promise;
  }

  start(events: EndpointEvents): void {
    this.#events = events;
    if (this.#closed === null) this.resume();
    else events.onClose(this.#closed);
  }

  write(bytes: Uint8Array): boolean {
    if (this.#closed !== null) return true;
    for (let at = 0; at < bytes.length; at += NOTE_BYTES_MAX)
      this.#outgoing.items.push(bytes.subarray(at, at + NOTE_BYTES_MAX));
    this.#flush();
    this.#outgoing.owesDrain ||= !this.#hasRoom;
    return this.#hasRoom;
  }

  end(): void {
    this.#outgoing.items.push('end');
    this.#flush();
  }

  pause(): void {
    this.#incoming.isPaused = true;
  }

  resume(): void {
    this.#incoming.isPaused = false;
    this.#deliver();
  }

  reset(reason = 'the connection was reset'): void {
    this.send({ kind: 'reset', reason });
    this.onLost(reason);
  }

  resetAfterWrites(): void {
    this.#outgoing.items.push('reset');
    this.#flush();
  }

  /** Sends a step at once, whatever the window is. */
  send(step: StreamStep, onSent: (() => void) | null = null): void {
    if (this.#closed !== null) return;
    const sequence = this.#outgoing.sequence++;
    this.#link.send(encodeStreamNote({ stream: this.#id, sequence, step }), onSent);
  }

  onNote({ sequence, step }: StreamNote): void {
    const incoming = this.#incoming;
    if (step.kind === 'reset') this.#onReset(step.reason);
    else if (sequence !== incoming.sequence++) this.reset('a packet between the nodes was lost');
    else if (step.kind === 'opened') this.#opened.resolve(null);
    else if (step.kind === 'data') this.#onData(step.bytes);
    else if (step.kind === 'end') {
      incoming.items.push('end');
      this.#deliver();
    } else if (step.kind === 'credit') {
      this.#outgoing.credit += step.cost;
      this.#onRoom();
    }
  }

  /** Closes the stream without telling the other node. */
  onLost(reason: string): void {
    this.#opened.resolve(reason);
    this.#close('reset');
  }

  get #hasRoom(): boolean {
    return this.#outgoing.credit > 0 && this.#outgoing.queued < NOTE_BYTES_MAX;
  }

  #flush(): void {
    const outgoing = this.#outgoing;
    while (this.#hasRoom || typeof outgoing.items[0] === 'string') {
      const item = outgoing.items.shift();
      if (item === undefined) return;
      if (item === 'reset') return this.reset();
      if (item === 'end') {
        this.send({ kind: 'end' }, () => this.#onEnded(outgoing));
        continue;
      }
      const cost = costOf(item);
      outgoing.credit -= cost;
      outgoing.queued += cost;
      this.send({ kind: 'data', bytes: item }, () => {
        outgoing.queued -= cost;
        this.#onRoom();
      });
    }
  }

  #onRoom(): void {
    this.#flush();
    if (!this.#outgoing.owesDrain || !this.#hasRoom || this.#closed !== null) return;
    this.#outgoing.owesDrain = false;
    this.#events?.onDrain();
  }

  #onReset(reason: string): void {
    if (this.#incoming.items.length === 0) return this.onLost(reason);
    this.#incoming.isReset = true;
    if (this.#events !== null) this.#deliver();
  }

  #onData(bytes: Uint8Array): void {
    const incoming = this.#incoming;
    if (incoming.credit <= 0) return this.reset('the other node has exceeded its window');
    incoming.credit -= costOf(bytes);
    // Copy what has to wait. It would keep the whole buffer alive in which it has arrived.
    incoming.items.push(incoming.isPaused ? new Uint8Array(bytes) : bytes);
    this.#deliver();
  }

  #deliver(): void {
    const incoming = this.#incoming;
    while ((!incoming.isPaused || incoming.isReset) && this.#closed === null) {
      const item = incoming.items.shift();
      if (item === undefined) break;
      if (item === 'end') {
        this.#events?.onEnd();
        if (incoming.isReset) break;
        return this.#onEnded(incoming);
      }
      incoming.consumed += costOf(item);
      this.#events?.onData(item);
    }
    if (incoming.isReset) return this.#close('reset');
    if (incoming.consumed < WINDOW_BYTES / 4) return;
    this.send({ kind: 'credit', cost: incoming.consumed });
    incoming.credit += incoming.consumed;
    incoming.consumed = 0;
  }

  #onEnded(direction: { hasEnded: boolean }): void {
    direction.hasEnded = true;
    if (this.#incoming.hasEnded && this.#outgoing.hasEnded) this.#close('finished');
  }

  #close(how: 'finished' | 'reset'): void {
    if (this.#closed !== null) return;
    this.#closed = how;
    this.#link.forget();
    this.#events?.onClose(how);
  }
}
