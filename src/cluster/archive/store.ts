import type { Clock } from '../../base/pure/clock.ts';
import { abortable } from '../../base/system/abortable.ts';
import { Alarm } from '../../base/system/scope.ts';
import type { ObjectStore, OnProgress } from '../objects/object-store.ts';

/** A request of the writer may take this long, plus the time for its bytes at a very slow rate. */
const ANSWER_MS = 30_000;
const SLOW_BYTES_PER_MS = 4;

/** What an archive needs of its bucket or directory. Its objects never change. */
export type ArchiveStore = Omit<ObjectStore, 'stream' | 'clean'>;

/** Opens the archive at a URL, without any request. `signal` ends all requests. */
export type OpenStore = (url: string, signal: AbortSignal) => ArchiveStore;

/** A request has passed its deadline. */
export class Unanswered extends Error {}

/**
 * Returns a store whose requests fail when they take too long. They may still take effect. The size
 * of a download is not known in advance, so its time begins again whenever bytes arrive.
 */
export function withDeadlines(store: ArchiveStore, clock: Clock): ArchiveStore {
  const limit = <T>(bytes: number, request: (renew: OnProgress) => Promise<T>): Promise<T> => {
    const timeoutMs = ANSWER_MS + 1000 * Math.floor(bytes / SLOW_BYTES_PER_MS / 1000);
    const late = new AbortController();
    const deadline = new Alarm(clock, () => {
      late.abort(new Unanswered(`the store has not answered for ${timeoutMs / 1000} s`));
    });
    const renew = (): void => {
      if (deadline.isSet) deadline.reset(timeoutMs);
    };
    deadline.set(timeoutMs);
    return abortable(() => request(renew), late.signal).finally(() => deadline.cancel());
  };
  return {
    place: store.place,
    has: (name) => limit(0, () => store.has(name)),
    get: (name, range, onProgress) =>
      limit(range?.bytes ?? 0, (renew) =>
        store.get(name, range, () => {
          renew();
          onProgress?.();
        }),
      ),
    put: (name, content) => limit(content.bytes, () => store.put(name, content)),
    create: (name, bytes) => limit(bytes.length, () => store.create(name, bytes)),
    remove: (name) => limit(0, () => store.remove(name)),
    async *list(folder, after, onSize) {
      const pages = store.list(folder, after, onSize)[Symbol.asyncIterator]();
      for (;;) {
        const page = await limit(0, () => pages.next());
        if (page.done === true) return;
        yield page.value;
      }
    },
  };
}
