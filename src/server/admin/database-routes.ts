import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseRegistry } from '../../cluster/local/registry.ts';
import { CLUSTER } from '../../cluster/users/access.ts';
import { checkTokenOptions } from '../../cluster/users/token-options.ts';
import { isCopyOfFiles } from '../../cluster/users/volume-access.ts';
import { checkSettings } from '../../sqlite/request/database-settings.ts';
import { BY_CONTENT } from '../common/declarations.ts';
import { checkRights } from '../common/rights.ts';
import { parseObject } from '../http/body-json.ts';
import { type Admitted, bodyOf, type Handler, type Routes, uploadOf } from '../http/exchange.ts';
import { managedPathOf } from '../http/path-names.ts';
import type { Answers } from '../http/response.ts';
import { loadOptionsOf } from '../rqlite/load-routes.ts';

/** `/databases` (quorlite extension): manages the databases of the cluster. */
export function databaseRoutes(databases: DatabaseRegistry, answers: Answers): Routes {
  const list: Handler = async ({ response, parameters }) => {
    const page = await databases.listPage(parameters.page, parameters.timeoutMs);
    const dropped = await databases.dropped(page.covers);
    const body = {
      databases: page.databases,
      next: page.next,
      ...(dropped.length === 0 ? {} : { dropped }),
    };
    answers.json(response, body, parameters.pretty);
  };
  const create: Handler = async (exchange) => {
    const { response, parameters } = exchange;
    const { timeoutMs, pretty } = parameters;
    const name = nameIn(exchange);
    const body = await bodyOf(exchange);
    if (body.length === 0) {
      answers.json(response, await databases.create(name, timeoutMs), pretty);
      return;
    }
    // The body holds settings. Create the database with them, or apply them if it already exists.
    const settings = checkSettings(parseObject(body));
    const info = await databases.create(name, timeoutMs, settings).catch((cause: unknown) => {
      if (!(cause instanceof QuorliteError) || cause.code !== 'name-taken') throw cause;
      return databases.configure(name, settings, timeoutMs);
    });
    answers.json(response, info, pretty);
  };
  const drop: Handler = async (exchange) => {
    const { timeoutMs, force, pretty } = exchange.parameters;
    const warnings = await databases.drop(nameIn(exchange), timeoutMs, force);
    if (warnings.length === 0) answers.empty(exchange.response, 200);
    else answers.json(exchange.response, { warnings }, pretty);
  };
  const history: Handler = async (exchange) => {
    const { response, parameters, target } = exchange;
    const { name, action } = managedPathOf(target);
    if (action !== 'history') {
      const text = `Unknown resource ${target.path}: use GET /databases/NAME/history`;
      throw new QuorliteError('invalid-request', text);
    }
    await checkDropped(databases, exchange, 'newest');
    const commits = await databases.commits(name, parameters.past, response);
    answers.json(response, { commits }, parameters.pretty);
  };
  const change = changeOf(databases, answers);
  return {
    '/databases': { methods: { GET: list } },
    '/databases/*': {
      methods: { PUT: create, DELETE: drop, POST: change, GET: history },
      hasLongBody: true,
    },
  };
}

/** `POST /databases/NAME/ACTION` */
function changeOf(databases: DatabaseRegistry, answers: Answers): Handler {
  return async (exchange) => {
    const { response, parameters, target } = exchange;
    const { to, past, force, dryRun, timeoutMs, pretty } = parameters;
    const request = { at: past.at, isForced: force, caller: response };
    const { name, action } = managedPathOf(target);
    switch (action) {
      case 'rename':
        await databases.rename(name, to, timeoutMs);
        answers.empty(response, 200);
        return;
      case 'fork':
        if (past.at !== null) await checkDropped(databases, exchange, 'newest');
        answers.json(response, await databases.fork(name, to, request), pretty);
        return;
      case 'restore':
        await checkDropped(databases, exchange, 'newest');
        answers.json(response, await databases.restore(name, request), pretty);
        return;
      case 'move': {
        const nodes = to.split(',').map((id) => id.trim());
        answers.json(response, await databases.placement.move(name, nodes, { dryRun }), pretty);
        return;
      }
      case 'erase':
        await checkDropped(databases, exchange, 'all');
        await databases.erase(name, timeoutMs);
        answers.empty(response, 200);
        return;
      case 'create': {
        const settings = parseObject(await bodyOf(exchange));
        answers.json(response, await databases.create(name, timeoutMs, settings), pretty);
        return;
      }
      case 'settings': {
        const change = parseObject(await bodyOf(exchange));
        answers.json(response, await databases.configure(name, change, timeoutMs), pretty);
        return;
      }
      case 'token': {
        const body = await bodyOf(exchange);
        const options = checkTokenOptions(body.length === 0 ? {} : parseObject(body));
        const use = options.readOnly ? 'reads' : 'writes';
        checkRights(exchange.access, BY_CONTENT[`issuing a token that ${use}`], name);
        answers.json(response, { token: await databases.tokens.issue(name, options) }, pretty);
        return;
      }
      case 'load': {
        const loaded = await databases.load(name, uploadOf(exchange), loadOptionsOf(exchange));
        answers.json(response, loaded, pretty);
        return;
      }
      default: {
        const text =
          'use POST /databases/NAME/rename?to=NEW, /fork?to=NEW, /restore?at=TIME, /create, ' +
          '/settings, /move?to=NODES, /token, /load or /erase';
        throw new QuorliteError('invalid-request', `Unknown action ${target.path}: ${text}`);
      }
    }
  };
}

/**
 * A fork of a volume's files stays protected after its drop, but the router knows only present
 * databases. `reach` says on which of the databases that have had the name the request acts.
 *
 * @throws {QuorliteError} `unauthorized`
 */
async function checkDropped(
  databases: DatabaseRegistry,
  { access, target, parameters }: Admitted,
  reach: 'newest' | 'all',
): Promise<void> {
  if (access.permits('all', CLUSTER)) return;
  const { name } = managedPathOf(target);
  const all = await databases.lastSettings(name, parameters.timeoutMs);
  const reached = reach === 'all' ? all : all.slice(0, 1);
  if (reached.some(isCopyOfFiles)) checkRights(access, { on: 'volume' }, name);
}

/** Returns the path after `/databases/`. With a slash, it is the name of no database. */
function nameIn({ target }: Admitted): string {
  const { name, action } = managedPathOf(target);
  return action === null ? name : `${name}/${action}`;
}
