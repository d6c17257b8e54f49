import { must } from '../../../src/base/pure/assert.ts';
import { keptRecordsOf, type VolumePlan } from './plan.ts';
import { openRecordStore, recordOf, type RecordStore } from './record-stores.ts';

/** The records with the numbers `first` to `last`. */
export interface RecordRange {
  readonly first: number;
  readonly last: number;
}

/** A purge deletes this share of the records. */
const PURGED_SHARE = 0.2;
const FETCH_MS = 10_000;

/** What the applications of a machine do. A folder must be opened before its other calls. */
export class WriterCalls {
  readonly #opened = new Map<string, { plan: VolumePlan; store: RecordStore }>();

  open(folder: string, plan: VolumePlan): void {
    this.#opened.set(folder, { plan, store: openRecordStore(plan, folder) });
  }

  /** Purges if that is due, and writes a record. Returns the milliseconds of the write. */
  write(folder: string, number: number): number {
    const { plan, store } = this.#at(folder);
    const kept = keptRecordsOf(plan);
    if (number % Math.ceil(kept * PURGED_SHARE) === 0)
      store.purge({ oldest: number - kept, next: number });
    const content = recordOf(plan, number);
    const beganMs = performance.now();
    store.write(number, content);
    return performance.now() - beganMs;
  }

  /** Returns the numbers of the records that are missing or wrong. */
  findLost(folder: string, { first, last }: RecordRange): number[] {
    const { plan, store } = this.#at(folder);
    const records = store.read();
    const numbers = Array.from({ length: last - first + 1 }, (_, at) => first + at);
    return numbers.filter((number) => records.get(number)?.equals(recordOf(plan, number)) !== true);
  }

  /** Does nothing if the folder is not open. */
  close(folder: string): void {
    const opened = this.#opened.get(folder);
    this.#opened.delete(folder);
    opened?.store.close();
  }

  /** Returns the text at a URL of the machine's own network. */
  async get(url: string): Promise<string> {
    const response = await fetch(url, { signal: AbortSignal.timeout(FETCH_MS) });
    const text = await response.text();
    if (!response.ok) throw new Error(`GET ${url}: ${response.status} ${text}`);
    return text;
  }

  #at(folder: string): { plan: VolumePlan; store: RecordStore } {
    return must(this.#opened.get(folder), () => `${folder} is not open`);
  }
}
