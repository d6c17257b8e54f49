import type { GrowingHeap } from './heap.ts';

/** The error code (-ENOSYS) that unimplemented system calls return to the WebAssembly module. */
const NO_SUCH_CALL = -52;

const DAY_MS = 86_400_000;

/** The time zone of SQL's modifiers 'localtime' and 'utc': that of this process, or always UTC. */
export type TimeZone = 'system' | 'utc';

/**
 * Returns the system calls that SQLite's module imports. Only memory growth and the time zone
 * are implemented, because files, the clock and randomness go through our VFS.
 */
export function systemCalls(
  module: WebAssembly.Module,
  heap: GrowingHeap,
  timeZone: TimeZone,
): Record<string, Record<string, unknown>> {
  const calls: Readonly<Record<string, unknown>> = {
    memory: heap.memory,
    emscripten_resize_heap: (bytes: number) => (heap.grow(bytes >>> 0) ? 1 : 0),
    // SQLite takes only the date and time from `localtime`, and nothing from `tzset`.
    _tzset_js: (timezone: number, daylight: number, standardName: number, summerName: number) => {
      heap.int32[timezone >> 2] = 0;
      heap.int32[daylight >> 2] = 0;
      for (const name of [standardName, summerName]) heap.buffer.write('UTC\0', name, 'latin1');
    },
    _localtime_js: (seconds: bigint, result: number) => {
      const ms = Number(seconds) * 1000;
      heap.int32.set(brokenDownTime(timeZone === 'utc' ? ms : localMs(ms)), result >> 2);
    },
  };
  const imports: Record<string, Record<string, unknown>> = {};
  for (const { module: group, name } of WebAssembly.Module.imports(module)) {
    (imports[group] ??= {})[name] = calls[name] ?? (() => NO_SUCH_CALL);
  }
  return imports;
}

/** Returns the time at which UTC shows what the local clock shows at `ms`. */
function localMs(ms: number): number {
  const date = new Date(ms);
  const day = Date.UTC(date.getFullYear(), date.getMonth(), date.getDate());
  return day + ((date.getHours() * 60 + date.getMinutes()) * 60 + date.getSeconds()) * 1000;
}

/** Converts a time to the ten integers of C's `struct tm`, in UTC. The last is the UTC offset. */
function brokenDownTime(ms: number): number[] {
  const date = new Date(ms);
  const year = date.getUTCFullYear();
  return [
    date.getUTCSeconds(),
    date.getUTCMinutes(),
    date.getUTCHours(),
    date.getUTCDate(),
    date.getUTCMonth(),
    year - 1900,
    date.getUTCDay(),
    Math.floor((ms - Date.UTC(year, 0, 1)) / DAY_MS),
    0,
    0,
  ];
}
