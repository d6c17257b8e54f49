/** Replaces parts of the production code while a script aims a fault at them. */

import type { Change } from '../../src/cluster/catalog/ask.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';

const active = new Set<() => void>();

/** Replaces a property with what `wrap` makes of it, until the result is disposed. */
export function intercept<T, K extends keyof T>(
  target: T,
  name: K,
  wrap: (original: T[K]) => T[K],
): Disposable {
  const original = target[name];
  const undo = (): void => {
    if (active.delete(undo)) target[name] = original;
  };
  active.add(undo);
  target[name] = wrap(original);
  return { [Symbol.dispose]: undo };
}

/** Undoes what a script has left in place because its run ended early. */
export function undoIntercepts(): void {
  for (const undo of [...active].toReversed()) undo();
}

/** Holds the first change of the catalog with such a statement until `act` has ended. */
export function beforeChange(
  isAimed: (change: Change) => boolean,
  act: () => Promise<unknown>,
): Disposable {
  let hasActed = false;
  return intercept(CatalogTable.prototype, 'change', (change) => {
    return async function (this: CatalogTable, changes, timeoutMs) {
      if (!hasActed && changes.some(isAimed)) {
        hasActed = true;
        await act();
      }
      return await change.call(this, changes, timeoutMs);
    };
  });
}
