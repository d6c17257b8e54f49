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

/**
 * Calls `load` when the component mounts, and returns its result or error. If `mode` is `poll`, it
 * repeats the call periodically while the browser tab is visible.
 */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, mode?: 'poll'): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, 'reload'>>({ value: null, error: null });
  const [round, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    const once = async (): Promise<void> => {
      const timeout = AbortSignal.timeout(mode === 'poll' ? POLL_TIMEOUT_MS : LOAD_TIMEOUT_MS);
      try {
        const value = await load(AbortSignal.any([stop.signal, timeout]));
        if (!stop.signal.aborted) setState({ value, error: null });
      } catch (error) {
        if (!stop.signal.aborted) setState(({ value }) => ({ value, error: error as Error }));
      }
      if (mode === 'poll') setTimeout(again, POLL_MS);
    };
    const again = (): void => {
      if (stop.signal.aborted) return;
      if (document.hidden) setTimeout(again, POLL_MS);
      else void once();
    };
    void once();
    return () => stop.abort();
  }, [round]);
  return { ...state, reload: () => setRound((old) => old + 1) };
}
