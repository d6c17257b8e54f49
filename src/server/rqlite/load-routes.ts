import type { DatabaseRegistry } from '../../cluster/catalog/registry.ts';
import { type Admitted, type Handler, type Route, uploadOf } from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';
import { runScript } from './run-script.ts';

/** The first bytes of every SQLite database file. */
const MAGIC = Buffer.from('SQLite format 3\0');

/**
 * `POST /db/load` and `POST /boot`. Both replace the database with an uploaded SQLite file.
 * `/db/load` also accepts a SQL script, which it runs on the existing database.
 */
export function loadRoutes(
  databases: DatabaseRegistry,
  answers: Answers,
): Readonly<Record<string, Route>> {
  const load: Handler = async (exchange) => {
    const { response, parameters, database } = exchange;
    const { head, pieces } = await begin(exchange);
    if (head.subarray(0, MAGIC.length).equals(MAGIC)) {
      await databases.load(exchange.name, pieces, response, parameters.force);
      answers.json(response, { results: [] }, parameters.pretty);
      return;
    }
    const result = await runScript(database, pieces, parameters.timeoutMs);
    answers.json(response, { results: [result] }, parameters.pretty);
  };
  const boot: Handler = async (exchange) => {
    const { name, response, parameters } = exchange;
    await databases.load(name, uploadOf(exchange), response, parameters.force);
    answers.empty(exchange.response, 200);
  };
  const route = (handler: Handler): Route => {
    return { permissions: ['load'], methods: { POST: handler }, hasLongBody: true };
  };
  return { '/db/load*': route(load), '/boot': route(boot) };
}

/** Peeks at the body. Returns its first bytes and an iterable over the whole body. */
async function begin(exchange: Admitted): Promise<{
  readonly head: Buffer;
  readonly pieces: AsyncIterable<Uint8Array>;
}> {
  const iterator = uploadOf(exchange);
  let head = Buffer.alloc(0);
  while (head.length < MAGIC.length) {
    const next = await iterator.next();
    if (next.done === true) break;
    head = Buffer.concat([head, next.value]);
  }
  const rest = async function* (): AsyncGenerator<Uint8Array> {
    yield head;
    for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) {
      yield next.value;
    }
  };
  return { head, pieces: rest() };
}
