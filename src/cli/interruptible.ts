import { QuorliteError } from '../base/pure/errors.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Calls `use` with a signal that Ctrl-C or `kill` aborts. `use` must do its own cleanup. */
export async function interruptible<T>(use: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interruption = new AbortController();
  const interrupt = (): void => {
    interruption.abort(new QuorliteError('stopping', 'Cannot continue: interrupted'));
  };
  for (const name of SIGNALS) process.once(name, interrupt);
  try {
    return await use(interruption.signal);
  } finally {
    for (const name of SIGNALS) process.off(name, interrupt);
  }
}

/** Returns standard input. The stream is destroyed when `signal` is aborted. */
export function standardInput(signal: AbortSignal): AsyncIterable<Uint8Array> {
  const { stdin } = process;
  signal.addEventListener('abort', () => stdin.destroy(signal.reason as Error), { once: true });
  return stdin;
}
