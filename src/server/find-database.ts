import { QuorliteError } from '../base/pure/errors.ts';
import type { DatabaseRegistry } from '../cluster/catalog/registry.ts';
import type { Access } from '../cluster/users/access.ts';
import type { Database } from '../database/requests/database.ts';

/** Database names in error messages are truncated to this length. */
const NAME_LENGTH_MAX = 128;

/**
 * Looks up the database `name` for a client with the given `access`.
 *
 * @throws {QuorliteError} `unknown-database`; the message lists other databases only if the client
 *   has the `status` permission
 */
export async function findDatabase(
  databases: DatabaseRegistry,
  name: string,
  access: Access,
): Promise<Database> {
  try {
    return await databases.find(name);
  } catch (cause) {
    const isUnknown = cause instanceof QuorliteError && cause.code === 'unknown-database';
    if (!isUnknown || access.permits('status', name)) throw cause;
    const text = `there is no database ${JSON.stringify(name.slice(0, NAME_LENGTH_MAX))}`;
    throw new QuorliteError('unknown-database', text, { cause });
  }
}
