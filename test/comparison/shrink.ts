import type { Difference } from './compare.ts';
import type { Pair } from './pair.ts';
import { type ApiRequest, dataRequest } from './request.ts';

/**
 * Shortens a request sequence to which quorlite and rqlite respond differently. Removes requests
 * and statements as long as the responses still differ in the same way.
 */
export async function shrink(
  pair: Pair,
  conversation: readonly ApiRequest[],
  isSame: (differences: readonly Difference[]) => boolean,
): Promise<readonly ApiRequest[]> {
  const fails = async (requests: readonly ApiRequest[]): Promise<boolean> => {
    await pair.clear();
    let found: readonly Difference[] = [];
    for (const request of requests) found = await pair.ask(request);
    return isSame(found);
  };
  let requests = conversation;
  for (let at = requests.length - 2; at >= 0; at--) {
    const fewer = requests.toSpliced(at, 1);
    if (await fails(fewer)) requests = fewer;
  }
  for (let at = requests.length - 1; at >= 0; at--) {
    for (let part = (requests[at]?.statements.length ?? 0) - 1; part >= 0; part--) {
      const request = requests[at];
      if (request === undefined || request.statements.length < 2) break;
      const smaller = dataRequest(request.target, request.statements.toSpliced(part, 1));
      const fewer = requests.with(at, smaller);
      if (await fails(fewer)) requests = fewer;
    }
  }
  return requests;
}
