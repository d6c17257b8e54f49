/** Runs `work` with a signal that also aborts after `limitMs`, which causes a timeout error. */
export async function within<T>(
  limitMs: number,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const timeout = AbortSignal.timeout(limitMs);
  try {
    return await work(AbortSignal.any([signal, timeout]));
  } catch (error) {
    throw timeout.aborted ? new Error(`no answer in ${limitMs / 1000} s`) : error;
  }
}
