import { existsSync } from 'node:fs';
import { dirname } from 'node:path';

import { deserialize } from '../../sqlite/wasm/backup.ts';
import { type Dialect, Link } from '../driver/link.ts';
import { bytesOf } from '../driver/values.ts';
import { callbackOf, firstString, flagOf, type Given, optionsAt } from './arguments.ts';
import { errorOf, wrongOption } from './errors.ts';
import { prepareWithLimits } from './limited-writes.ts';
import { State } from './state.ts';
import { VALUE_BYTES_MAX } from './values.ts';

/** A new connection, and the properties that never change. */
export interface Opened {
  readonly state: State;
  readonly name: string;
  readonly readonly: boolean;
  readonly memory: boolean;
}

const DIALECT: Dialect = { errorOf, cacheSize: -16_000, prepare: prepareWithLimits };

const TIMEOUT_DEFAULT_MS = 5000;
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

/** SQLITE_LIMIT_LENGTH and SQLITE_LIMIT_SQL_LENGTH. */
const LENGTH_LIMITS = [0, 1];

/** Checks the arguments of the constructor, and opens the database. */
export function open(first: unknown, second: unknown): Opened {
  const image = Buffer.isBuffer(first) ? bytesOf(first) : null;
  const name = image === null ? firstString(first ?? '') : ':memory:';
  const options = optionsAt('second', second);
  if ('readOnly' in options)
    throw new TypeError('Misspelled option "readOnly" should be "readonly"');
  if ('memory' in options)
    throw new TypeError('Option "memory" was removed in v7.0.0 (use ":memory:" filename instead)');
  const path = name.trim();
  const memory = path === '' || path === ':memory:';
  const readOnly = flagOf(options, 'readonly');
  const mustExist = flagOf(options, 'fileMustExist');
  if (readOnly && memory && image === null)
    throw new TypeError('In-memory/temporary databases cannot be readonly');
  const timeoutMs = timeoutOf(options);
  const logger = callbackOf(options, 'verbose');
  if (!['undefined', 'string', 'object'].includes(typeof options['nativeBinding']))
    throw wrongOption('nativeBinding', 'a string or addon object');
  if (!memory && !path.startsWith('file:') && !existsSync(dirname(path)))
    throw new TypeError('Cannot open database because the directory does not exist');
  const takesUri = process.env['SQLITE_USE_URI'] === '1';
  const link = new Link(path, { readOnly, mustExist, takesUri, timeoutMs }, DIALECT);
  for (const limit of LENGTH_LIMITS) link.connection.setLimit(limit, VALUE_BYTES_MAX);
  if (image !== null) load(link, image, readOnly);
  return { state: new State(link, logger), name, readonly: readOnly, memory };
}

function timeoutOf(options: Given): number {
  const value = 'timeout' in options ? options['timeout'] : TIMEOUT_DEFAULT_MS;
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0)
    throw wrongOption('timeout', 'a positive integer');
  if (value > TIMEOUT_MAX_MS)
    throw new RangeError(`Option "timeout" cannot be greater than ${TIMEOUT_MAX_MS}`);
  return value;
}

function load(link: Link, image: Uint8Array, isReadOnly: boolean): void {
  try {
    link.run(() => deserialize({ ...link.connection.handle, schema: 'main' }, image, isReadOnly));
  } catch (error) {
    link.release();
    throw error;
  }
}
