/**
 * Makes glibc give its free memory back. By itself it returns only the top of a heap, so one live
 * block keeps all that a burst has freed below it. A low `MALLOC_MMAP_THRESHOLD_` would make every
 * large buffer cost page faults, and would not help with the small ones.
 *
 * Node has no binding for `malloc_trim`, and quorlite has no native addon. But SQLite calls any
 * function of a library as the entry point of an extension. The first argument is then an address,
 * which `malloc_trim` takes for the room to leave at the top of the heap.
 */

/** Returns the free pages of all threads to the system. Without glibc, it does nothing. */
export function trimAllocator(): void {
  if (process.platform !== 'linux') return;
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite');
  const database = new DatabaseSync(':memory:', { allowExtension: true });
  const load: (library: string, entry: string) => void = database.loadExtension.bind(database);
  try {
    load('libc.so.6', 'malloc_trim');
  } catch (error) {
    // The function returns 1 if it has freed pages, which SQLite reports like a missing library.
    if ((error as NodeJS.ErrnoException).code !== 'ERR_LOAD_SQLITE_EXTENSION') throw error;
  } finally {
    database.close();
  }
}
