/** A read gets this time twice, because a stall of this process can use up one of them. */
const STUCK_MS = 1000;

/** These errors mean that a process has ended, or belongs to another user. */
const UNKNOWABLE: ReadonlySet<unknown> = new Set(['ENOENT', 'ESRCH', 'EACCES', 'EPERM']);

/**
 * Resolves with what is read about a process, or with null if that cannot be known. Parts of /proc
 * wait while the process starts a program, and the process may in turn wait for a volume.
 */
export async function unlessStuck<T>(reading: Promise<T>): Promise<T | null> {
  const late = Promise.withResolvers<null>();
  // After a stall of this process, an answer that has already arrived comes first.
  // tidy-allow scopes: `within` would not let that answer pass
  const after = (then: () => void): NodeJS.Timeout => setTimeout(then, STUCK_MS);
  let timer = after(() => {
    timer = after(() => void setImmediate(late.resolve, null));
  });
  try {
    return await Promise.race([reading, late.promise]);
  } catch (error) {
    if (UNKNOWABLE.has((error as NodeJS.ErrnoException).code)) return null;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
