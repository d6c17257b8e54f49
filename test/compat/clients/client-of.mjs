import { createClient } from '@libsql/client';

/** Creates a libSQL client if `target` is a URL. Returns an existing client unchanged. */
export function clientOf(target) {
  return typeof target === 'string' ? createClient({ url: target }) : target;
}
