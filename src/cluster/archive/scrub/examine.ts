/** Checks single objects of any kind against their seals. */

import { decodeText } from '../../../base/pure/bytes.ts';
import { hasCode } from '../../../base/pure/errors.ts';
import { nullIf } from '../../../base/system/failures.ts';
import type { EncryptedStore } from '../encrypted-store.ts';
import { labelOf, type Step, type Summary } from '../manifest.ts';
import { decodeHeader } from '../objects.ts';

/** One bad download does not show that the stored object is altered. */
const READS_MAX = 2;

/**
 * Reads an object, and notes in `store` whether it is altered. Returns it if it is intact.
 *
 * @throws {QuorliteError} `disk`
 */
export async function examineObject(
  store: EncryptedStore,
  name: string,
): Promise<Uint8Array | null> {
  for (let reads = 0; reads < READS_MAX; reads++) {
    // The object may have expired. The next listing shows whether a needed one is missing.
    const bytes = await store.get(name).catch(nullIf('corrupt'));
    if (bytes !== null && !isIntact(store, name, bytes)) continue;
    store.altered.delete(name);
    return bytes;
  }
  store.noteAltered(name);
  return null;
}

/** Whether all that a reader needs of an object is as it was uploaded. */
function isIntact(store: EncryptedStore, name: string, bytes: Uint8Array): boolean {
  if (name.startsWith('keys/'))
    return name !== store.keys.name || decodeText(bytes) === store.keys.text;
  try {
    if (name.startsWith('log/') || name.startsWith('index/')) decryptParts(store, name, bytes);
    else store.decrypt(bytes, name, name);
    return true;
  } catch (error) {
    if (!hasCode(error, 'corrupt')) throw error;
    return false;
  }
}

function decryptParts(store: EncryptedStore, name: string, bytes: Uint8Array): void {
  const [header, end] = decodeHeader<Step | Summary>(store, name, bytes);
  const parts =
    'manifest' in header
      ? header.parts.map((part) => ({ ...part, offset: part.copy }))
      : header.parts;
  for (const part of parts) {
    if (part.offset === undefined) continue;
    const start = end + part.offset;
    store.decrypt(bytes.subarray(start, start + part.bytes), labelOf(part), name);
  }
}
