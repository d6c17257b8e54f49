import { constants, PerformanceObserver } from 'node:perf_hooks';

import { Histogram } from '../../base/histogram.ts';

/** How often the event loop is checked for delays. */
const LOOK_MS = 100;

/** The longest check interval, used below `IDLE_SHARE` utilization to avoid needless wake-ups. */
const IDLE_LOOK_MS = 2000;
const IDLE_SHARE = 0.02;

const KINDS: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weakcb'],
]);

/** Measures garbage collection pauses and event loop delays of the whole process. */
export class ProcessMeasures {
  readonly delays: Histogram = new Histogram();
  /** Garbage collections, by kind. */
  readonly collections: ReadonlyMap<string, Histogram> = new Map(
    [...KINDS.values()].map((kind) => [kind, new Histogram()]),
  );
  readonly #observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { detail } = entry as unknown as { readonly detail: { readonly kind: number } };
      this.collections.get(KINDS.get(detail.kind) ?? '')?.observe(entry.duration);
    }
  });
  #timer: NodeJS.Timeout | null = null;

  /** Measures until `stop`. */
  start(): void {
    this.#observer.observe({ entryTypes: ['gc'] });
    this.#lookAfter(LOOK_MS);
  }

  stop(): void {
    this.#observer.disconnect();
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #lookAfter(ms: number): void {
    const dueAt = performance.now() + ms;
    const before = performance.eventLoopUtilization();
    this.#timer = setTimeout(() => {
      this.delays.observe(Math.max(0, performance.now() - dueAt));
      const isIdle = performance.eventLoopUtilization(before).utilization < IDLE_SHARE;
      this.#lookAfter(isIdle ? Math.min(2 * ms, IDLE_LOOK_MS) : LOOK_MS);
    }, ms).unref();
  }
}
