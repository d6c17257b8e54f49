/** Relays TCP connections to the loopback interface, and delays their bytes in both directions. */
import { connect, createServer, type Socket } from 'node:net';

import { must } from '../../src/base/pure/assert.ts';

/** Relays the connections to port `from` to port `to`. The answer follows once it listens. */
export interface NetworkQuestion {
  /** The address on which `from` is opened. */
  readonly host: string;
  readonly from: number;
  readonly to: number;
  /** The same in all questions to one process. */
  readonly oneWayMs: number;
  /** If false, a delay may be a millisecond or two off, and takes much less CPU time. */
  readonly isExact: boolean;
}

const HOST = '127.0.0.1';
/** A timer can be a millisecond late, so the end of a delay is spent in short sleeps. */
const TIMER_ERROR_MS = 2;
const SLEEP_MS_MAX = 0.2;
/** Linux ends a sleep about this much later than it was asked to. */
const SLEEP_ERROR_MS = 0.07;

const sleeper = new Int32Array(new SharedArrayBuffer(4));
/** In the order of their times. */
const queue: { readonly dueMs: number; readonly deliver: () => void }[] = [];

// Ctrl-C signals the whole process group. Ignore it, because the parent stops this process.
process.on('SIGINT', () => undefined).on('disconnect', () => process.exit());
process.on('message', (question) => {
  const { host, from, to, ...delay } = question as NetworkQuestion;
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (near) => {
    const far = connect({ host: HOST, port: to, noDelay: true, allowHalfOpen: true });
    relay(near, far, delay);
    relay(far, near, delay);
  });
  server.listen(from, host, () => process.send?.(true));
});

function relay(
  source: Socket,
  sink: Socket,
  { oneWayMs, isExact }: Pick<NetworkQuestion, 'oneWayMs' | 'isExact'>,
): void {
  const later = (deliver: () => void): void => {
    // Timers of equal length fire in the order in which they were set.
    if (!isExact) return void setTimeout(deliver, oneWayMs);
    queue.push({ dueMs: performance.now() + oneWayMs, deliver });
    if (queue.length === 1) setImmediate(deliverDue);
  };
  source.on('data', (bytes: Buffer) => later(() => sink.write(bytes)));
  source.on('end', () => later(() => sink.end()));
  source.on('error', () => later(() => sink.destroy()));
}

function deliverDue(): void {
  const leftMs = (): number =>
    must(queue[0], () => 'Nothing is queued').dueMs - performance.now() - SLEEP_ERROR_MS;
  if (leftMs() > TIMER_ERROR_MS + 1) {
    setTimeout(deliverDue, leftMs() - TIMER_ERROR_MS);
    return;
  }
  if (leftMs() > 0) Atomics.wait(sleeper, 0, 0, Math.min(leftMs(), SLEEP_MS_MAX));
  while (queue.length > 0 && leftMs() <= 0) queue.shift()?.deliver();
  if (queue.length > 0) setImmediate(deliverDue);
}
