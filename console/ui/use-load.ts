import { useEffect, useState } from 'preact/hooks';

/** Data that is loaded asynchronously. If a reload fails, `value` keeps the previous data. */
export interface Loaded<T> {
  readonly value: T | null;
  readonly error: Error | null;
  readonly reload: () => void;
}

/** The pause between two polls. */
export const POLL_MS = 1000;

/** After `timeoutMs`, the node counts as unreachable. With a pause, a load is repeated. */
interface Timing {
  readonly timeoutMs: number;
  readonly pauseMs: number | null;
}

const POLL: Timing = { timeoutMs: 5000, pauseMs: POLL_MS };
const ONCE: Timing = { timeoutMs: 40_000, pauseMs: null };

/** For a poll that costs more, or that waits for silent nodes. */
export const SURVEY: Timing = { timeoutMs: 40_000, pauseMs: 5000 };

/** For a request whose time grows with the data. */
export const REBUILD: Timing = { timeoutMs: 86_400_000, pauseMs: null };

/** The pause in typing after which a filter applies. */
const SETTLE_MS = 250;

/**
 * Calls `load` when the component mounts, and returns its result or error. It repeats the call when
 * `key` changes. If `key` is `poll`, it repeats it periodically while the browser tab is visible.
 */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  key = '',
  { timeoutMs, pauseMs }: Timing = key === 'poll' ? POLL : ONCE,
): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, 'reload'>>({ value: null, error: null });
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    const once = async (): Promise<void> => {
      const timeout = AbortSignal.timeout(timeoutMs);
      try {
        const value = await load(AbortSignal.any([stop.signal, timeout]));
        if (!stop.signal.aborted) setState({ value, error: null });
      } catch (error) {
        if (!stop.signal.aborted) setState(({ value }) => ({ value, error: error as Error }));
      }
      if (pauseMs !== null) setTimeout(again, pauseMs);
    };
    const again = (): void => {
      if (stop.signal.aborted) return;
      if (document.hidden) setTimeout(again, POLL_MS);
      else void once();
    };
    void once();
    return () => stop.abort();
  }, [round, key]);
  return { ...state, reload: () => setRound((old) => old + 1) };
}

/** Returns `value` once it has stopped changing for a moment. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), SETTLE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}
