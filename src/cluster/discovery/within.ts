/**
 * Runs `work` with a time limit. The signal passed to `work` is aborted when `signal` is, or after
 * `limitMs`. If `work` fails after the limit, its error is replaced with a timeout error.
 */
export async function within<T>(
  limitMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = AbortSignal.timeout(limitMs);
  try {
    return await work(AbortSignal.any([signal, timeout]));
  } catch (error) {
    throw timeout.aborted ? new Error(`timed out after ${limitMs / 1000} s`) : error;
  }
}
