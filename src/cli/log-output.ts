/**
 * Standard error and output for a node, which must go on while nobody reads them.
 *
 * Node's streams block on terminals and files, and on pipes once a child has inherited them.
 * Here, a write that cannot block is made at once, so a crash loses nothing. Any other runs on a
 * thread. Text that is not taken waits in a buffer, and beyond that is dropped.
 */

import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { inspect } from 'node:util';

import { visibleLines } from '../base/pure/visible.ts';

/** About 5,000 lines. */
const BUFFER_BYTES_MAX = 1024 * 1024;
const RETRY_MS = 20;

/** A process that ends waits this many times `RETRY_MS` for its reader to take anything. */
const EXIT_RETRIES = 150;

type Written = (error: Error | null) => void;

const outputs = new Map<number, LogOutput>();

/** Returns the output with the descriptor 1 or 2. */
export function logOutput(descriptor: number): LogOutput {
  const output = outputs.get(descriptor) ?? new LogOutput(descriptor);
  outputs.set(descriptor, output);
  return output;
}

/** Keeps all writers of a stream from blocking: `console`, warnings, worker threads and sinks. */
export function unblock(name: 'stdout' | 'stderr'): void {
  const stream = process[name];
  const output = logOutput(stream.fd);
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const encoding = rest.find((one) => typeof one === 'string') as BufferEncoding | undefined;
    const done = rest.find((one) => typeof one === 'function') as Written | undefined;
    output.write(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk, done);
    return true;
  };
}

/** Waits for the streams, and ends the process. Those of a node get a limited time. */
export async function exitWhenFlushed(code: number): Promise<never> {
  const streams = [process.stdout, process.stderr];
  await Promise.all(streams.map((stream) => outputs.get(stream.fd)?.drain() ?? flushed(stream)));
  // A normal exit would wait for the thread that is blocked in its write.
  if (outputs.values().some(({ isWriting }) => isWriting)) process.kill(process.pid, 'SIGKILL');
  process.exit(code);
}

/**
 * Ends the process after an uncaught exception as Node does, but escapes the stack. No other code
 * may run in the broken state, so the write does not wait for the stream.
 */
export function exitForUncaught(error: unknown): never {
  try {
    fs.writeFileSync(2, visibleLines(`${inspect(error)}\n`));
  } finally {
    process.exit(1);
  }
}

/** Writes to a descriptor in order, and never blocks. */
export class LogOutput {
  /** A replaceable callback for the number of dropped writes, once the reader has caught up. */
  onDropped: (count: number) => void = () => {};
  readonly #descriptor: number;
  readonly #reopened: number | null;
  readonly #queue: { readonly bytes: Uint8Array; readonly done: Written | undefined }[] = [];
  #state: 'idle' | 'writing' | 'retrying' = 'idle';
  /** The bytes that are being written, and the callbacks of their writers. */
  #batch: Uint8Array = new Uint8Array();
  #batchDones: Written[] = [];
  #waitingBytes = 0;
  #dropped = 0;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    this.#reopened = reopenNonBlocking(descriptor);
  }

  /** Whether a thread is in a write. */
  get isWriting(): boolean {
    return this.#state === 'writing';
  }

  /** `done` gets an error if the text is dropped, or cannot be written. */
  write(text: string | Uint8Array, done?: Written): void {
    if (this.#waitingBytes >= BUFFER_BYTES_MAX) {
      this.#dropped++;
      if (done !== undefined) process.nextTick(done, new Error('nobody reads the output'));
      return;
    }
    const bytes = typeof text === 'string' ? Buffer.from(text) : text;
    this.#queue.push({ bytes, done });
    this.#waitingBytes += bytes.length;
    this.#writeMore();
  }

  /** Resolves when all is written, or the reader has taken nothing for three seconds. */
  async drain(): Promise<void> {
    for (let retries = 0; this.#state !== 'idle' && retries < EXIT_RETRIES; retries++) {
      const before = this.#waitingBytes;
      await pause(RETRY_MS);
      if (this.#waitingBytes < before) retries = 0;
    }
  }

  #writeMore(): void {
    while (this.#state === 'idle' && this.#batch.length + this.#queue.length > 0) {
      if (this.#batch.length === 0) {
        const writes = this.#queue.splice(0);
        this.#batch = Buffer.concat(writes.map(({ bytes }) => bytes));
        this.#batchDones = writes.flatMap(({ done }) => done ?? []);
      }
      if (this.#reopened !== null) this.#writeNow(this.#reopened);
      else if (isNonBlocking(this.#descriptor)) this.#writeNow(this.#descriptor);
      else this.#writeOnThread();
    }
    const dropped = this.#dropped;
    if (this.#state !== 'idle' || dropped === 0) return;
    this.#dropped = 0;
    this.onDropped(dropped);
  }

  #writeNow(descriptor: number): void {
    try {
      this.#onWritten(null, fs.writeSync(descriptor, this.#batch));
    } catch (error) {
      this.#onWritten(error as NodeJS.ErrnoException, 0);
    }
  }

  #writeOnThread(): void {
    this.#state = 'writing';
    fs.write(this.#descriptor, this.#batch, (error, count) => {
      this.#state = 'idle';
      this.#onWritten(error, count);
      this.#writeMore();
    });
  }

  #onWritten(error: NodeJS.ErrnoException | null, count: number): void {
    if (error?.code === 'EAGAIN') {
      this.#state = 'retrying';
      setTimeout(() => {
        this.#state = 'idle';
        this.#writeMore();
      }, RETRY_MS).unref();
      return;
    }
    // After any other error, such as a closed pipe or a full disk, the batch is given up.
    const taken = error === null ? count : this.#batch.length;
    this.#batch = this.#batch.subarray(taken);
    this.#waitingBytes -= taken;
    if (this.#batch.length > 0) return;
    for (const done of this.#batchDones.splice(0)) process.nextTick(done, error);
  }
}

/** Opens a pipe or terminal again, with flags that no other process shares. Null if it cannot. */
function reopenNonBlocking(descriptor: number): number | null {
  const { O_WRONLY, O_NONBLOCK, O_NOCTTY } = fs.constants;
  try {
    if (!isatty(descriptor) && !fs.fstatSync(descriptor).isFIFO()) return null;
    return fs.openSync(`/proc/self/fd/${descriptor}`, O_WRONLY | O_NONBLOCK | O_NOCTTY);
  } catch {
    // This is not Linux, or the pipe belongs to another user.
    return null;
  }
}

/** Any process that shares the descriptor can change the flag, so it is read for each write. */
function isNonBlocking(descriptor: number): boolean {
  try {
    const text = fs.readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1');
    const [, flags = '0'] = /^flags:\s*(\d+)/m.exec(text) ?? [];
    return (Number.parseInt(flags, 8) & fs.constants.O_NONBLOCK) !== 0;
  } catch {
    // This is not Linux, or the process has no descriptor left.
    return false;
  }
}

/** Resolves when the stream is flushed, or its reader has closed the pipe. */
function flushed(stream: NodeJS.WriteStream): Promise<void> {
  return new Promise((resolve) => {
    stream.once('error', () => resolve());
    stream.write('', () => resolve());
  });
}
