import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpStatusHeader } from 'node:http2';

import { isOutcomeUnknown, isWorthRetry } from '../../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { Address } from '../../../base/pure/ids.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { sleep } from '../../../base/system/waiting.ts';
import { newKey } from '../../../replication/standalone/kept-results.ts';
import { decodeJson, encodeJson } from '../formats.ts';
import { KeyValue, pagesOf } from '../key-value.ts';
import { type Item, SET_MAX } from '../operations.ts';
import { type ChainStatus, parseError, PATH, replyBytesMax, type Request } from './protocol.ts';

const RETRY_MS = 50;

/** The options of a `CraqClient`. */
export interface CraqClientOptions {
  /** `host:port` of the node that answers reads. */
  readonly node: Address;
  /** `host:port` of the process to which writes are sent. Defaults to the `node` option. */
  readonly coordinator?: Address;
  /** The timeout of a request, including retries. Default: 10 seconds. */
  readonly timeoutMs?: number;
}

/**
 * A client of `quorlite craq` processes. It connects when it is first used.
 *
 * @example
 * const kv = new CraqClient({ node: '127.0.0.1:1235' });
 * await kv.write('hello', 'world');
 * kv.close();
 */
export class CraqClient extends KeyValue {
  readonly #reads: Connection;
  readonly #writes: Connection;

  constructor({ node, coordinator = node, timeoutMs = 10_000 }: CraqClientOptions) {
    const reads = new Connection(node, timeoutMs);
    const writes = new Connection(coordinator, timeoutMs);
    super({
      transact: (sets) => writes.ask({ kind: 'transact', id: newKey(), sets }),
      read: (key, consistency) => reads.ask({ kind: 'read', key, consistency }),
      readAll: async (consistency) => {
        const pages = pagesOf((key) => reads.ask<Item[]>({ kind: 'page', key, consistency }));
        const all: Item[] = [];
        for await (const items of pages) all.push(...items);
        return all;
      },
    });
    this.#reads = reads;
    this.#writes = writes;
  }

  /**
   * Returns the members of the chain.
   *
   * @example
   * const [head] = (await kv.status()).order;
   */
  status(): Promise<ChainStatus> {
    return this.#writes.ask({ kind: 'status' });
  }

  /**
   * Removes a node from the chain permanently. If that node is running, it shuts down.
   *
   * @example
   * await kv.remove('127.0.0.1:1236');
   */
  async remove(node: string): Promise<void> {
    await this.#writes.ask({ kind: 'remove', node });
  }

  /**
   * Closes the connections. Pending requests fail.
   *
   * @example
   * kv.close();
   */
  close(): void {
    this.#reads.close();
    this.#writes.close();
  }
}

class Connection {
  readonly #address: Address;
  readonly #timeoutMs: number;
  #session: ClientHttp2Session | null = null;
  #hasConnected = false;
  #isClosed = false;

  constructor(address: Address, timeoutMs: number) {
    this.#address = address;
    this.#timeoutMs = timeoutMs;
  }

  ask<T>(request: Request): Promise<T> {
    const limit = new AbortController();
    const timer = SYSTEM_CLOCK.after(this.#timeoutMs, () => limit.abort()).unref();
    return this.#askUntil<T>(request, limit.signal).finally(() => timer.cancel());
  }

  async #askUntil<T>(first: Request, signal: AbortSignal): Promise<T> {
    let request = first;
    let unknown: QuorliteError | null = null;
    let last: QuorliteError | null = null;
    for (;;) {
      try {
        return (await this.#attempt(request, signal)) as T;
      } catch (cause) {
        const error = QuorliteError.from(cause, 'address');
        if (isOutcomeUnknown(error)) unknown = error;
        // Prefer an earlier attempt's error, which is more informative than the timeout.
        if (last === null || !signal.aborted) last = error;
      }
      // `forgotten` means that the server rejected the request's id as too old to check for
      // duplicates. Retry with a new id, unless an earlier attempt may have been applied.
      const needsId = last.code === 'forgotten' && unknown === null;
      // Do not retry if no connection has ever succeeded, because the address is probably wrong.
      const isPassing = isWorthRetry(last, 'soon') || last.code === 'not-leader';
      const mayRepeat = this.#hasConnected && !this.#isClosed && (needsId || isPassing);
      if (mayRepeat) await sleep(SYSTEM_CLOCK, RETRY_MS);
      if (needsId && request.kind === 'transact') request = { ...request, id: newKey() };
      if (mayRepeat && !signal.aborted) continue;
      // If any attempt may have been applied, report an unknown outcome instead of the last error.
      if (unknown === null) throw last;
      throw new QuorliteError(
        'unknown-outcome',
        `Cannot tell whether the request took effect. ${unknown.message}`,
      );
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.destroy();
  }

  async #attempt(request: Request, signal: AbortSignal): Promise<unknown> {
    const session = this.#open();
    const stream = session.request({ ':method': 'POST', ':path': PATH }, { signal });
    try {
      const response = once(stream.end(encodeJson(request)), 'response', { signal });
      const body = bodyOf(stream);
      const [headers, bytes] = await Promise.all([response, body]);
      if ((headers[0] as IncomingHttpStatusHeader)[':status'] === 200) return decodeJson(bytes);
      throw parseError(String(bytes));
    } catch (cause) {
      if (cause instanceof QuorliteError) throw cause;
      // The connection may be broken even though it looks open, so make the next attempt reconnect.
      session.destroy();
      const isUnknown = !stream.pending && ['transact', 'remove'].includes(request.kind);
      const reason = signal.aborted ? 'timed out' : messageOf((cause as Error).cause ?? cause);
      const remedy = 'Check that the node is running and was not removed from the cluster';
      const text = `Cannot reach ${this.#address}: ${reason}. ${remedy}`;
      throw new QuorliteError(isUnknown ? 'unknown-outcome' : 'unavailable', text, { cause });
    }
  }

  #open(): ClientHttp2Session {
    if (this.#isClosed)
      throw new QuorliteError('stopping', 'Cannot send the request: the client is closed');
    if (this.#session?.closed === false && !this.#session.destroyed) return this.#session;
    const limits = { maxSessionMemory: 256, peerMaxConcurrentStreams: 1 };
    const session = connect(`http://${this.#address}`, limits, () => (this.#hasConnected = true));
    // Ignore session errors here: each open stream receives the same error.
    this.#session = session.on('error', () => session.destroy());
    return session;
  }
}

async function bodyOf(stream: AsyncIterable<Buffer>): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of stream) {
    bytes += piece.length;
    if (bytes > replyBytesMax(SET_MAX)) throw new Error('the reply is too large');
    pieces.push(piece);
  }
  if (bytes === 0) throw new Error('the connection was closed');
  return Buffer.concat(pieces);
}
