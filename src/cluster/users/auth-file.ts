import { readFileSync } from 'node:fs';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { parseUser, type User } from './user.ts';

/**
 * Reads users from a file in rqlite's format: a list of objects with `username`, `password` and
 * `perms`.
 *
 * @throws {QuorliteError} `configuration`; the message names the file and the problem
 */
export function readAuthFile(path: string): readonly User[] {
  try {
    const document: unknown = JSON.parse(readFileSync(path, 'utf8'));
    if (!Array.isArray(document)) throw new Error('the file must contain a list of users');
    const users = document.map((given) => parseUser(given));
    const names = users.map(({ username }) => username);
    const twice = names.find((name, at) => names.indexOf(name) !== at);
    if (twice !== undefined) throw new Error(`the user ${twice} is listed twice`);
    if (users.length === 0) throw new Error('the file lists no users, so nobody could log in');
    return users;
  } catch (cause) {
    const text = `Cannot use the users in ${path}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}
