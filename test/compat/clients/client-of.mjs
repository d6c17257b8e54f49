import { createClient } from '@libsql/client';

/** Creates a libSQL client if `target` is a URL. Returns an existing client unchanged. */
export function clientOf(target, authToken) {
  return typeof target === 'string' ? createClient({ url: target, authToken }) : target;
}
