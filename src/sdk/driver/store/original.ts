import path from 'node:path';

import { loadOriginal, type Replaced } from '../../../base/system/originals.ts';
import { parseFileName } from './file-name.ts';
import { givenLink, isLocal } from './link.ts';

/** Returns the original module if the user has excluded `file` from replication, or else null. */
export function originalFor(specifier: Replaced, file: unknown): unknown {
  const link = givenLink();
  if (link === null || typeof file !== 'string') return null;
  const name = parseFileName(file);
  return name.isFile && isLocal(link, path.resolve(name.path)) ? loadOriginal(specifier) : null;
}
