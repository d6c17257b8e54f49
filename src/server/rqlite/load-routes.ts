import type { DatabaseRegistry, LoadOptions } from '../../cluster/local/registry.ts';
import { sessionOfType, typeOfSession } from '../../sqlite/request/load-session.ts';
import type { ScriptOutcome } from '../../sqlite/request/script-part.ts';
import {
  type Admitted,
  type Handler,
  MAIN,
  type Route,
  type Routes,
  uploadOf,
} from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';

/**
 * `POST /db/load` and `POST /boot`. Both replace the database with an uploaded SQLite file.
 * `/db/load` runs an SQL script on the existing database, and `/boot` on an empty one.
 */
export function loadRoutes(databases: DatabaseRegistry, answers: Answers): Routes {
  const load: Handler = async (exchange) => {
    const { name, response, parameters } = exchange;
    const options = {
      ...replacingOptionsOf(exchange),
      timeoutMs: parameters.timeoutMs,
      session: sessionOfType(exchange.contentType),
    };
    const { script, session, warnings } = await databases.add(name, uploadOf(exchange), options);
    const results = script === null ? [] : [resultOf(script)];
    const more = warnings.length === 0 ? {} : { warnings };
    const next = session && { session: typeOfSession(session) };
    answers.json(response, { results, ...more, ...next }, parameters.pretty);
  };
  const boot: Handler = async (exchange) => {
    const { name, response, parameters } = exchange;
    const { warnings } = await databases.load(
      name,
      uploadOf(exchange),
      replacingOptionsOf(exchange),
    );
    if (warnings === undefined) answers.empty(response, 200);
    else answers.json(response, { warnings }, parameters.pretty);
  };
  const route = (handler: Handler): Route<'POST'> => {
    return { methods: { POST: handler }, hasLongBody: true };
  };
  return { '/db/load*': route(load), '/boot': route(boot) };
}

/** Returns the options that a request for a load has given. */
export function loadOptionsOf({ response, parameters }: Admitted): LoadOptions {
  return { caller: response, isForced: parameters.force, convertsFts: parameters.convertFts };
}

/** The permission `load` creates no database, even if one is dropped during the upload. */
function replacingOptionsOf(exchange: Admitted): LoadOptions {
  return { ...loadOptionsOf(exchange), mustExist: exchange.name !== MAIN };
}

function resultOf(outcome: ScriptOutcome): object {
  if ('error' in outcome) return outcome;
  const { lastInsertRowid, rowsAffected } = outcome;
  if (rowsAffected === 0) return {};
  // A number would lose digits.
  const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => object };
  return { last_insert_id: rawJSON(lastInsertRowid), rows_affected: rowsAffected };
}
