/**
 * The protocol of `@libsql/client` with `syncUrl`. It has no specification; the client is
 * `libsql/src/sync.rs` in https://github.com/tursodatabase/libsql. It downloads a file, and then
 * appends frames to its WAL until a request is answered with status 400. Its writes use Hrana.
 *
 * The client takes any number of frames from one response. So each response is one transaction
 * that leads to the current state, and a replica is never left between two nodes' responses.
 */

import { randomInt } from 'node:crypto';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseRegistry } from '../../cluster/catalog/registry.ts';
import type { PageUpdate } from '../../database/replicas/page-source.ts';
import { refuse } from '../http/error.ts';
import type { Admitted, Handler, Route } from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';
import { type Position, Positions } from './positions.ts';
import { countOf, type PageLayout, sendPages } from './send-pages.ts';

/** Generations are 32-bit numbers. Other servers, and clients without one, count from 1. */
const GENERATION_MIN = 2 ** 20;
const GENERATION_END = 2 ** 31;

/** The client empties its WAL only between generations. This is SQLite's own size for a WAL. */
const GENERATION_FRAMES = 1000;

/** The client asks until nothing is new. On a busy database, its sync ends after this many. */
const ROUNDS_MAX = 2;

const FRAME_HEADER_BYTES = 24;
const SCHEMA_COOKIE_AT = 40;
const BINARY = 'application/octet-stream';

const START_ANEW = 'Delete the files of the replica, and it will download the database again';

interface Parts {
  readonly answers: Answers;
  readonly positions: Positions;
}

/** `GET /info`, `GET /export/GENERATION` and `GET /sync/GENERATION/FROM/TO` */
export function libsqlRoutes(
  answers: Answers,
  databases: DatabaseRegistry,
): Readonly<Record<string, Route>> {
  const parts = { answers, positions: new Positions(databases) };
  const info: Handler = ({ response }) => {
    answers.json(
      response,
      { current_generation: randomInt(GENERATION_MIN, GENERATION_END) },
      false,
    );
  };
  const of = (run: (parts: Parts, exchange: Admitted) => Promise<void>): Handler => {
    return (exchange) =>
      run(parts, exchange).catch((cause: unknown) => {
        // The client expects a generation with status 400 or 500, and would not show the message.
        if (!(cause instanceof QuorliteError)) throw cause;
        const refusal = refuse(cause);
        const status = { 400: 409, 500: 503 }[refusal.status] ?? refusal.status;
        answers.error(exchange.response, { ...refusal, status });
      });
  };
  const permissions = ['backup'] as const;
  return {
    '/info': { permissions, methods: { GET: info } },
    '/export/*': { permissions, methods: { GET: of(sendFile) } },
    '/sync/*': { permissions, methods: { GET: of(sendFrames), POST: of(refusePush) } },
  };
}

async function sendFile({ answers, positions }: Parts, exchange: Admitted): Promise<void> {
  const generation = Number(/\/export\/(\d{1,10})$/.exec(exchange.target.path)?.[1]);
  if (!(generation >= GENERATION_MIN && generation < GENERATION_END))
    throw refusal('its generation is not one that GET /info has returned');
  await withUpdate(exchange, '', async (update) => {
    await positions.begin(generation, { revision: update.revision, rounds: 0 });
    await sendPages({ answers, response: exchange.response }, update, {
      contentType: BINARY,
      head: NO_BYTES,
      prefixBytes: 0,
      count: countOf(update),
      finish: (record, page) => {
        if (page === 1) changeCookie(record, { generation, frame: 0 });
      },
    });
  });
}

async function sendFrames({ answers, positions }: Parts, exchange: Admitted): Promise<void> {
  const { response, target } = exchange;
  const [, first, second] = /\/sync\/(\d{1,10})\/([1-9]\d{0,9})\/\d+$/.exec(target.path) ?? [];
  if (first === undefined) throw refusal('the path is not /sync/GENERATION/FROM/TO');
  const at = { generation: Number(first), frame: Number(second) - 1 };
  const known = await positions.find(at);
  if (known === null)
    throw refusal(`this cluster does not know its generation ${at.generation}. ${START_ANEW}`);
  const end = (generation: number): void => {
    answers.pieces(response, 400, { contentType: 'application/json' }, [
      JSON.stringify({ generation }),
    ]);
  };
  if (at.frame >= GENERATION_FRAMES) {
    await positions.begin(at.generation + 1, known);
    end(at.generation + 1);
    return;
  }
  const rest = async (): Promise<void> => {
    if (known.rounds > 0) await positions.rest(at);
    end(at.generation);
  };
  if (known.rounds >= ROUNDS_MAX) return rest();
  await withUpdate(exchange, known.revision, async (update) => {
    if (countOf(update) === 0) return rest();
    const least = { ...at, frame: at.frame + countOf(update) };
    const next = { revision: update.revision, rounds: known.rounds + 1 };
    const to = { ...at, frame: await positions.advance(least, next) };
    await sendPages({ answers, response }, update, framesOf(update, to, to.frame - at.frame));
  });
}

function refusePush(): Promise<void> {
  const reason =
    'it has written pages of its own, which cannot be merged. Turn the option offline off, ' +
    `or use @tursodatabase/sync for offline writes. Save what you need. ${START_ANEW}`;
  return Promise.reject(refusal(reason));
}

async function withUpdate(
  { database, parameters: { timeoutMs } }: Admitted,
  revision: string,
  use: (update: PageUpdate) => Promise<void>,
): Promise<void> {
  const update = await database.pull({ revision, waitMs: 0, timeoutMs });
  try {
    await use(update);
  } finally {
    update.release();
  }
}

/** Lays out WAL frames (https://www.sqlite.org/fileformat.html#wal_file_format). */
function framesOf({ pageCount }: PageUpdate, to: Position, count: number): PageLayout {
  return {
    contentType: BINARY,
    head: NO_BYTES,
    prefixBytes: FRAME_HEADER_BYTES,
    count,
    finish: (record, page, isLast) => {
      record.writeUInt32BE(page, 0);
      if (isLast) record.writeUInt32BE(pageCount, 4);
      if (page === 1) changeCookie(record.subarray(FRAME_HEADER_BYTES), to);
    },
  };
}

/**
 * A connection keeps its parsed schema while the schema cookie is unchanged, and a restored
 * database may have the old cookie with other tables. So each position has its own cookie.
 */
function changeCookie(firstPage: Buffer, { generation, frame }: Position): void {
  const cookie = (generation % 2 ** 20) * 2 ** 11 + Math.min(frame, 2 ** 11 - 1);
  firstPage.writeUInt32BE(cookie, SCHEMA_COOKIE_AT);
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot sync the replica: ${reason}`);
}
