import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { parseJsonFile } from '../../base/pure/json-file.ts';
import { readSettingsFile } from '../../base/system/settings-file.ts';
import { parseUser, type User } from './user.ts';

/** Password hashes of other programs. */
const OTHER_HASHES: Readonly<Record<string, RegExp>> = {
  bcrypt: /^\$2[abxy]?\$\d\d\$[./A-Za-z\d]{53}$/,
  Argon2: /^\$argon2(?:id?|d)\$(?:v=\d+\$)?m=\d+,/,
  crypt: /^\$(?:[156y]|apr1|pbkdf2[\w-]*)\$\S+\$[./+A-Za-z\d]{22,}$/,
};

/**
 * Reads users from a file in rqlite's format: a list of objects with `username`, `password` and
 * `perms`. `warn` is told of each password that looks like an unsupported hash.
 *
 * @throws {QuorliteError} `configuration`; the message names the file and the problem
 */
export function readAuthFile(
  path: string,
  warn: (text: string) => void = () => {},
): readonly User[] {
  try {
    const document = parseJsonFile(readSettingsFile(path));
    if (!Array.isArray(document)) throw new Error('the file must contain a list of users');
    const users = document.map((given) => parseUser(given));
    const names = users.map(({ username }) => username);
    const twice = names.find((name, at) => names.indexOf(name) !== at);
    if (twice !== undefined) throw new Error(`the user ${twice} is listed twice`);
    if (users.length === 0) throw new Error('the file lists no users, so nobody could log in');
    for (const text of users.flatMap(otherHashOf)) warn(`In ${path}, ${text}`);
    return users;
  } catch (cause) {
    const text = `Cannot use the users in ${path}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}

/** Such a user is accepted, because a node of an earlier release started with the same file. */
function otherHashOf({ username, password }: User): string[] {
  const [kind] = Object.entries(OTHER_HASHES).find(([, form]) => form.test(password ?? '')) ?? [];
  if (kind === undefined) return [];
  return [
    `the password of ${username} looks like a hash made by ${kind}, which is not supported: ` +
      'that text itself is the password. Write the real password, or its scrypt hash',
  ];
}
