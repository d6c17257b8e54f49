/** Finds the end of an archive's log. A listing may be cut, so the search only begins there. */

import { type EncryptedStore, numbered, numberOf } from './encrypted-store.ts';
import { sparedName } from './spare-names.ts';
import { unlisted } from './store-errors.ts';

/** Returns the numbers of the summaries, in ascending order. @throws {QuorliteError} `disk` */
export async function findSummaries(store: EncryptedStore): Promise<number[]> {
  const numbers = await store.numbers('index');
  const spared = await sparedName(store, 'index');
  // A restarted log begins with keys and a summary of the same number.
  const likely = [store.keys.number, spared === null ? 0 : numberOf(spared)];
  for (const number of likely.sort((a, b) => a - b))
    if (number > (numbers.at(-1) ?? 0) && (await store.has(numbered('index', number))))
      numbers.push(number);
  return numbers;
}

/**
 * Tests whether the store lists its log up to the end. If it does not, an object that another
 * listing lacks need not be lost. @throws {QuorliteError} `disk`
 */
export async function checkListings(store: EncryptedStore): Promise<void> {
  const last = await findLastLogObject(store, (await findSummaries(store)).at(-1) ?? 0);
  const name = numbered('log', last);
  if (!(await store.numbers('log')).includes(last) && (await store.has(name))) throw unlisted(name);
}

/** Returns the last log object after `after`, or `after`. @throws {QuorliteError} `disk` */
export async function findLastLogObject(store: EncryptedStore, after: number): Promise<number> {
  const exists = (number: number): Promise<boolean> => store.has(numbered('log', number));
  let last = (await store.numbers('log', after)).at(-1) ?? after;
  // The steps grow, so that the search ends although a writer goes on.
  let step = 1;
  for (; await exists(last + step); step *= 2) last += step;
  for (step /= 2; step >= 1; step /= 2) if (await exists(last + step)) last += step;
  return last;
}
