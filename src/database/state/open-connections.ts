import { assert, must } from '../../base/pure/assert.ts';
import { memoryShare } from '../../base/system/memory.ts';
import type { Connection } from '../../sqlite/wasm/connection.ts';
import type { ConnectionOwner } from './lazy-runner.ts';

/** The part of the heap that all connections together may fill, and how many full caches fit. */
const CACHED = 3 / 4;
const CACHES_MAX = 24;

/** What SQLite allocates for a connection besides its pages, its schema and its statements. */
const CONNECTION_BYTES = 163_840;

/** Returns the PRAGMA that limits a connection's cache. A full heap would fail every statement. */
export function cacheLimit(): string {
  return `PRAGMA cache_size = -${Math.floor(cacheBytes() / 1024)};`;
}

type Weighable = Pick<Connection, 'heapBytes' | 'isLost'>;

interface Held {
  readonly connection: Weighable;
  bytes: number;
}

/**
 * Keeps the connections of the main thread within its heap. One that is in use counts as a full
 * cache. When those do not fit, the least recently used are measured, and only then closed. So
 * hundreds of small databases keep their connections.
 */
export class OpenConnections {
  readonly #cacheBytes = cacheBytes();
  /** Both are in the order of use, and all in `#measured` were used before those in `#recent`. */
  readonly #measured = new Map<ConnectionOwner, Held>();
  readonly #recent = new Map<ConnectionOwner, Weighable>();
  #measuredBytes = 0;
  #newest: ConnectionOwner | null = null;

  /** Makes room for one more connection that is in use. */
  makeRoom(): void {
    while (this.#measuredBytes > (CACHES_MAX - 1 - this.#recent.size) * this.#cacheBytes) {
      const [recent] = this.#recent;
      const [oldest] = this.#measured.keys();
      if (recent !== undefined) this.#measure(...recent);
      else this.#close(must(oldest, () => 'No connection takes the room'));
    }
  }

  add(owner: ConnectionOwner, connection: Weighable): void {
    this.#recent.set(owner, connection);
    this.#newest = owner;
  }

  onUsed(owner: ConnectionOwner): void {
    if (owner === this.#newest) return;
    const connection = this.#recent.get(owner) ?? this.#measured.get(owner)?.connection;
    this.onClosed(owner);
    this.makeRoom();
    this.add(
      owner,
      must(connection, () => 'A closed connection is used'),
    );
  }

  onClosed(owner: ConnectionOwner): void {
    this.#measuredBytes -= this.#measured.get(owner)?.bytes ?? 0;
    this.#measured.delete(owner);
    this.#recent.delete(owner);
    this.#newest = null;
  }

  #close(owner: ConnectionOwner): void {
    owner.close();
    assert(!this.#measured.has(owner), () => 'The oldest connection has stayed open');
  }

  #measure(owner: ConnectionOwner, connection: Weighable): void {
    const bytes = CONNECTION_BYTES + (connection.isLost ? 0 : connection.heapBytes);
    this.#recent.delete(owner);
    this.#measured.set(owner, { connection, bytes });
    this.#measuredBytes += bytes;
  }
}

function cacheBytes(): number {
  return (memoryShare('mainHeap') * CACHED) / CACHES_MAX;
}
