/** Where the spares of `spares.ts` are, and which objects they repeat. */

import { nullIf } from '../../base/system/failures.ts';
import type { Range } from '../objects/object-store.ts';

/** The names of the spares. */
export const SPARES = { keys: 'probe/spare-keys', index: 'probe/spare-index' };

/** The start of a spare, which has the name of its object. */
const SPARE_HEAD = { offset: 0, bytes: 64 };

/** Returns the name of the object that a spare repeats, or null. The spare may be outdated. */
export async function sparedName(
  store: { get(name: string, range: Range): Promise<Uint8Array> },
  folder: keyof typeof SPARES,
): Promise<string | null> {
  const head = await store.get(SPARES[folder], SPARE_HEAD).catch(nullIf('corrupt'));
  const text = Buffer.from(head?.subarray(0, SPARE_HEAD.bytes) ?? []).toString('latin1');
  const [name] = /(?:keys|index)\/\d{12}/.exec(text) ?? [];
  return name?.startsWith(folder) === true ? name : null;
}
