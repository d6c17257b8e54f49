/** The events of an endpoint. Only `start`, `resume`, `end` and resets can cause one at once. */
export interface EndpointEvents {
  /** The bytes never change afterwards. */
  onData(bytes: Uint8Array): void;
  /** The other side sends nothing more. It may still receive. */
  onEnd(): void;
  /** The endpoint has room again, after `write` has returned false. */
  onDrain(): void;
  /** The last event. An endpoint is `finished` when both directions have ended in order. */
  onClose(how: 'finished' | 'reset'): void;
}

/**
 * One end of a connection that behaves like TCP: a socket, or a stream to another node. It has no
 * events before `start`, and ignores all calls once it is closed.
 */
export interface Endpoint {
  start(events: EndpointEvents): void;
  /** Takes the bytes. Returns false if the caller should wait for `onDrain` before more. */
  write(bytes: Uint8Array): boolean;
  /** Ends this direction, after all that was written. */
  end(): void;
  pause(): void;
  resume(): void;
  /** Closes at once, and so that the other side sees an error. */
  reset(): void;
  /** Like `reset`, but first lets the other side read all that was written. */
  resetAfterWrites(): void;
}

/** How much of one direction of a connection may be held, or be between two nodes. */
export const WINDOW_BYTES = 262_144;

/** Returns how much a chunk counts in a window. Even a single byte takes some objects. */
export function costOf(bytes: Uint8Array): number {
  return bytes.length + 256;
}
