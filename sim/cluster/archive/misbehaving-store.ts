import { memoryStore } from '../../../src/cluster/archive/log.suite.ts';
import type { ArchiveStore } from '../../../src/cluster/archive/store.ts';
import { contentOf, type Range } from '../../../src/cluster/objects/object-store.ts';
import type { Draw } from '../../common/random.ts';

/** How a store answers wrongly. Each part gets the right answer, or the request. */
export interface Lie {
  readonly pages?: (names: string[], folder: string) => Iterable<string[]>;
  /** Returns the range that is read instead; `undefined` is the whole object. */
  readonly range?: (range: Range) => Range | undefined;
  readonly conditions?: 'ignores' | 'rejects';
}

/** The lies by name. */
export const LIES: Readonly<Record<string, Lie>> = {
  'lists nothing': { pages: () => [] },
  'lists encoded names': { pages: (names) => [names.map(encodeURIComponent)] },
  'lists the bucket before each name': { pages: (names) => [names.map((one) => `b/${one}`)] },
  'lists three names': { pages: (names) => [names.slice(0, 3)] },
  'lists all but the last name': { pages: (names) => [names.slice(0, -1)] },
  'lists no keys': withoutFolders('keys/'),
  'lists no log': withoutFolders('log/', 'index/'),
  'lists no blobs': withoutFolders('blob/'),
  'lists another folder too': { pages: (names) => [[...names, 'other/999999999999']] },
  'repeats its first page': {
    *pages(names) {
      do yield names.slice(0, 3);
      while (names.length > 3);
    },
  },
  'ignores ranges': { range: () => undefined },
  'shifts ranges': { range: ({ offset, bytes }) => ({ offset: offset + 1, bytes }) },
  'shortens ranges': { range: ({ offset, bytes }) => ({ offset, bytes: Math.min(bytes, 40) }) },
  'refuses ranges within an object': {
    range: (range) => {
      if (range.offset > 0) throw new Error('the range is not supported');
      return range;
    },
  },
  'ignores conditions': { conditions: 'ignores' },
  'rejects conditions': { conditions: 'rejects' },
};

/**
 * Stands between the nodes and their bucket. It lies, or shows another archive in the bucket's
 * place. A change goes to the place that is there when it is sent, and a read is answered by the
 * place that is there at its end.
 */
export class MisbehavingStore {
  lie: Lie = {};
  /** How many of the calls are answered with the lie. */
  liePercent = 100;
  /** The objects that exist, but cannot be downloaded. */
  readonly refused: Set<string> = new Set();
  /** The objects of the archive that has appeared, or null. */
  other: Map<string, Uint8Array> | null = null;
  /** Called when a node has sent a request. Each upload counts as `put`. */
  onCall: (call: keyof ArchiveStore) => void = () => {};
  readonly #draw: Draw;

  constructor(draw: Draw) {
    this.#draw = draw;
  }

  /** Returns `own` as a node sees it. */
  wrap(own: ArchiveStore): ArchiveStore {
    const read = async <T>(call: keyof ArchiveStore, ask: (store: ArchiveStore) => Promise<T>) => {
      this.onCall(call);
      const answer = await ask(own);
      return this.other === null ? answer : await ask(memoryStore(this.other));
    };
    const change = <T>(call: keyof ArchiveStore, ask: (store: ArchiveStore) => Promise<T>) => {
      const { other } = this;
      this.onCall(call);
      // The request to the bucket only takes the time of one.
      return other === null ? ask(own) : own.has('').then(() => ask(memoryStore(other)));
    };
    const nextLie = (): Lie => (this.#draw.percent(this.liePercent) ? this.lie : {});
    return {
      place: own.place,
      has: (name) => read('has', (store) => store.has(name)),
      get: async (name, range) => {
        const { range: wrong = (same: Range) => same } = nextLie();
        const asked = range && wrong(range);
        const bytes = await read('get', (store) => store.get(name, asked));
        if (this.refused.has(name)) throw new Error('access is denied');
        return bytes;
      },
      put: (name, content) => change('put', (store) => store.put(name, content)),
      create: (name, bytes) =>
        change('put', async (store) => {
          const { conditions } = nextLie();
          if (conditions === undefined) return await store.create(name, bytes);
          if (conditions === 'rejects') return 'unsupported';
          await store.put(name, contentOf(bytes));
          return 'created';
        }),
      remove: (name) => change('remove', (store) => store.remove(name)),
      async *list(folder, after, onSize) {
        const { pages = (names: string[]) => [names] } = nextLie();
        const all = await read('list', async (store) => {
          const names: string[] = [];
          for await (const page of store.list(folder, after, onSize)) names.push(...page);
          return names;
        });
        yield* pages(all.sort(), folder);
      },
    };
  }
}

function withoutFolders(...folders: readonly string[]): Lie {
  return { pages: (names, folder) => (folders.includes(folder) ? [] : [names]) };
}
