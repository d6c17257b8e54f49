import { QuorliteError } from '../../base/pure/errors.ts';
import type { UserDirectory } from '../../cluster/users/directory.ts';
import { parseObject } from '../http/body-json.ts';
import { type Admitted, bodyOf, type Handler, type Routes } from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';

/** Maximum body size. It is enough for a user with rights on a thousand tables. */
export const USER_BYTES_MAX = 65_536;

const POSSIBLE = 'use PUT, POST or DELETE /users/NAME, or POST or DELETE /users/NAME/tokens/TOKEN';

/** `/users` (quorlite extension): manages users and their tokens. */
export function userRoutes(users: UserDirectory, answers: Answers): Routes {
  const list: Handler = async ({ response, parameters }) => {
    const all = await users.list(parameters.timeoutMs);
    answers.json(response, { users: all }, parameters.pretty);
  };
  const add: Handler = async (exchange) => {
    const { response, parameters } = exchange;
    const { username } = nameIn(exchange, false);
    const fields = parseObject(await bodyOf(exchange), USER_BYTES_MAX);
    const user = await users.add(username, fields, parameters.timeoutMs);
    answers.json(response, user, parameters.pretty);
  };
  const change: Handler = async (exchange) => {
    const { response, parameters } = exchange;
    const { username, token: name } = nameIn(exchange, true);
    const { timeoutMs, pretty } = parameters;
    if (name === '') {
      const fields = parseObject(await bodyOf(exchange), USER_BYTES_MAX);
      answers.json(response, await users.set(username, fields, timeoutMs), pretty);
      return;
    }
    const token = await users.addToken(username, name, timeoutMs);
    answers.json(response, { username, name, token }, pretty);
  };
  const remove: Handler = async (exchange) => {
    const { username, token } = nameIn(exchange, true);
    const { timeoutMs } = exchange.parameters;
    if (token === '') await users.remove(username, timeoutMs);
    else await users.removeToken(username, token, timeoutMs);
    answers.empty(exchange.response, 200);
  };
  return {
    '/users': { methods: { GET: list } },
    '/users/*': { methods: { PUT: add, POST: change, DELETE: remove } },
  };
}

/**
 * Extracts the user name and the token name (empty if absent) from the path. A token name is
 * allowed only if `mayHaveToken` is true.
 *
 * @throws {QuorliteError} `invalid-request`
 */
function nameIn(
  { target, method }: Admitted,
  mayHaveToken: boolean,
): { readonly username: string; readonly token: string } {
  const [, user = '', tokens = null] =
    /^\/users\/([^/]+)(?:\/tokens\/([^/]+))?$/.exec(target.path) ?? [];
  if (user === '' || (tokens !== null && !mayHaveToken))
    throw new QuorliteError('invalid-request', `Cannot ${method} ${target.path}: ${POSSIBLE}`);
  try {
    return { username: decodeURIComponent(user), token: decodeURIComponent(tokens ?? '') };
  } catch (cause) {
    const text = `Cannot decode the user or token name in ${target.path}: a "%" is not escaped`;
    throw new QuorliteError('invalid-request', text, { cause });
  }
}
