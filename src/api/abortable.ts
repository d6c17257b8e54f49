/**
 * Returns the result of `begin`, or rejects when `signal` is aborted. The work is not cancelled.
 */
export function abortable<T>(begin: () => Promise<T>, signal: AbortSignal | null): Promise<T> {
  // Hot path: making this function `async` would cost three more microtasks.
  return signal === null ? begin() : race(begin, signal);
}

async function race<T>(begin: () => Promise<T>, signal: AbortSignal): Promise<T> {
  signal.throwIfAborted();
  const aborted = Promise.withResolvers<never>();
  const onAbort = (): void => {
    aborted.reject(signal.reason as Error);
  };
  signal.addEventListener('abort', onAbort);
  try {
    return await Promise.race([begin(), aborted.promise]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
