/**
 * Calls `begin` and returns its result, or rejects as soon as `signal` is aborted. Aborting only
 * ends the wait. It does not cancel the work that `begin` started.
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
