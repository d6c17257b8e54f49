import { getEventListeners } from 'node:events';

import { intercept } from './intercept.ts';

/**
 * Removes the listeners of all signals that `AbortSignal.any` makes, when the result is disposed.
 * Node keeps such a signal until it aborts or has no listener. A simulated process ends without
 * aborting anything, so its listeners would keep the whole run in memory.
 */
export function releaseCombinedSignals(): Disposable {
  const signals: AbortSignal[] = [];
  const release = new DisposableStack();
  release.use(
    intercept(AbortSignal, 'any', (any) => (sources) => {
      const signal = any.call(AbortSignal, sources);
      signals.push(signal);
      return signal;
    }),
  );
  release.defer(() => signals.forEach(removeListeners));
  return release;
}

function removeListeners(signal: AbortSignal): void {
  for (const listener of getEventListeners(signal, 'abort'))
    signal.removeEventListener('abort', listener as () => void);
}
