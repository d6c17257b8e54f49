import { useEffect, useState } from 'preact/hooks';

/** Data that is loaded asynchronously. If a reload fails, `value` keeps the previous data. */
export interface Loaded<T> {
  readonly value: T | null;
  readonly error: Error | null;
  readonly reload: () => void;
}

/** The pause between two polls. */
export const POLL_MS = 1000;

/** Time limit for one poll. If it expires, the console reports the node as unreachable. */
const POLL_TIMEOUT_MS = 5000;
const LOAD_TIMEOUT_MS = 40_000;

/** The pause in typing after which a filter applies. */
const SETTLE_MS = 250;

/**
 * Calls `load` when the component mounts, and returns its result or error. It repeats the call when
 * `key` changes. If `key` is `poll`, it repeats it periodically while the browser tab is visible.
 */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, key = ''): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, 'reload'>>({ value: null, error: null });
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    const once = async (): Promise<void> => {
      const timeout = AbortSignal.timeout(key === 'poll' ? POLL_TIMEOUT_MS : LOAD_TIMEOUT_MS);
      try {
        const value = await load(AbortSignal.any([stop.signal, timeout]));
        if (!stop.signal.aborted) setState({ value, error: null });
      } catch (error) {
        if (!stop.signal.aborted) setState(({ value }) => ({ value, error: error as Error }));
      }
      if (key === 'poll') setTimeout(again, POLL_MS);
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
