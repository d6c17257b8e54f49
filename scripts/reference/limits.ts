import { memoryShare, setMemoryBytes } from '../../src/base/system/memory.ts';
import { countText } from '../../src/cli/output.ts';
import { DATABASES_MAX } from '../../src/cluster/control/operations.ts';
import { SCRIPT_BYTES_MAX } from '../../src/database/load/upload.ts';
import * as pending from '../../src/database/requests/replicated-database.ts';
import { WAITING_MAX } from '../../src/database/requests/waiting.ts';
import { DATABASE_BYTES_MAX } from '../../src/database/state/settings.ts';
import * as pool from '../../src/database/workers/pool.ts';
import { NODE_DEFAULTS } from '../../src/node/defaults.ts';
import * as handoff from '../../src/replication/host/handoff/rules.ts';
import { DURATION_MS_MAX } from '../../src/sdk/api/rules.ts';
import { USER_BYTES_MAX } from '../../src/server/admin/user-routes.ts';
import { FIELDS_MAX } from '../../src/server/hrana/protobuf-requests.ts';
import * as bodies from '../../src/server/http/body-budget.ts';
import { BYTES_MAX as SETTINGS_BYTES_MAX } from '../../src/server/http/body-json.ts';
import * as json from '../../src/server/http/json-text.ts';
import { CLIENT_RATE_MIN, DEFAULT_HTTP_LIMITS } from '../../src/server/http/limits.ts';
import { DIGITS_MAX, NUMBERS_MAX } from '../../src/server/http/number-marks.ts';
import { TIMEOUT_MS_MAX } from '../../src/server/http/parameters.ts';
import { PRETTY_BYTES_MAX } from '../../src/server/http/response.ts';
import { VALUES_MAX } from '../../src/server/rqlite/statements.ts';
import { DEFAULT_LIMITS } from '../../src/sqlite/execute/work.ts';
import { FREE_GROWTH_BYTES, GROWTH_MAX } from '../../src/sqlite/load/content.ts';
import { STATEMENT_BYTES_MAX } from '../../src/sqlite/load/script-reader.ts';
import { PARAMETERS_MAX, STATEMENTS_MAX, WORK_BYTES_MAX } from '../../src/sqlite/request/limits.ts';
import { tableOf } from './markdown.ts';

/** A row of a table. The cells are Markdown. */
type Limit = readonly [limit: string, value: string, beyond: string];

/** The size of each unit by its name, in ascending order. */
type Units = Readonly<Record<string, number>>;

const BYTES: Units = { bytes: 1, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 };
const TIMES: Units = { ms: 1, s: 1000, min: 60_000, h: 3_600_000, days: 86_400_000 };

/** The smallest memory budget with which each limit on the page has its largest value. */
const MEMORY_BYTES = 8 * 2 ** 30;

const TOO_LARGE = '`too-large`';

const INTRODUCTION = `# Limits

The values are those of a node with at least ${size(MEMORY_BYTES)} of memory. With less,
[some are lower](sizing.md#limits-of-memory). Other pages have the limits of:

- [platforms](platforms.md#platforms) and
  [full disks](platforms.md#full-or-damaged-disks), with
  [the tested sizes](platforms.md#tested-sizes)
- [volumes](volume-data.md#limits),
  [attached volumes](attached-details.md#limits) and
  [the proxy](proxy-details.md#limits)
- [transactions](transactions.md),
  [live queries](change-streams.md#live-queries) and
  [imports](import.md#limits)
- [Hrana](clients.md#differences-from-libsql),
  [gRPC](grpc.md#limits),
  [the drivers](drivers.md#limits) and
  [the sidecar](sidecar.md#limits)

## By design

- **Each database has one writer.** More nodes do not make writes faster, and a long write delays
  all other writes to that database.
- **A database must fit on one machine.** Each node stores all databases, except with witnesses,
  [chains](craq.md#members) and [\`copies\`](placement.md).
- **Writes need a majority.** Two voters tolerate no failure without a
  [witness](../guide/two-machines.md).
- **A statement or transaction uses one database.** See also
  [the other differences from SQLite](sql.md).
- **SQLite runs in WebAssembly.** It cannot load C extensions, and
  [some work is slower](../BENCHMARKS.md#where-quorlite-is-slow).
  An application on a volume uses its own SQLite.
- **A volume is mounted on one machine at a time.**
- **The data directory is not encrypted.** Use an encrypted disk.
- **There is no PostgreSQL or MySQL protocol.**
`;

const DATA_NOTES = `From a few gigabytes on, \`CREATE INDEX\` or an update of many rows can need a
longer \`--write-timeout\`.

A statement also fails if its triggers, foreign keys or views are nested too deeply for SQLite's
stack. A chain of 99 triggers fits, and one of 699 does not.
`;

const LOAD_NOTES = `A load needs free disk space for the database, plus any script or file that
must be converted. On a file system without hard links, it needs room for the database once more.
`;

/**
 * Returns docs/reference/limits.md. It sets the memory budget of this process, so that the page is
 * the same on every machine.
 */
export function limitsPage(): string {
  setMemoryBytes(MEMORY_BYTES);
  return [
    INTRODUCTION,
    sectionOf('Data and statements', dataLimits()),
    DATA_NOTES,
    sectionOf('Loads', loadLimits()),
    LOAD_NOTES,
    sectionOf('HTTP requests', requestLimits()),
    sectionOf('Load on one node', nodeLimits()),
    'A response with status 503 has the header `Retry-After`.\n',
  ].join('\n');
}

function dataLimits(): Limit[] {
  const maxBytes = '[`maxBytes`](http-api.md#settings-of-a-database)';
  const stopped = '[stopped](databases.md#databases-share-the-threads)';
  return [
    ['databases in a cluster', countText(DATABASES_MAX), TOO_LARGE],
    [
      'size of a database',
      `${size(DATABASE_BYTES_MAX)}, or ${maxBytes} if that is less`,
      `\`database or disk is full\` for a write, ${TOO_LARGE} for a load`,
    ],
    [
      'changes of a transaction, compressed, except on a volume',
      size(memoryShare('logOfRequest')),
      TOO_LARGE,
    ],
    [
      'duration of a write request',
      `${duration(NODE_DEFAULTS.writeTimeoutMs)}, or \`--write-timeout\``,
      'it is rolled back',
    ],
    [
      'result of a read, except for `stream` of `open()`',
      `${countText(DEFAULT_LIMITS.rowsMax)} rows, and ${size(memoryShare('result'))}`,
      '`result too large`',
    ],
    [
      'concurrent streams and backups of one database on a node',
      `${pool.STREAMS_MAX}, plus one backup without \`vacuum\`, SQL or compression. ` +
        `A running one can be ${stopped} for another database`,
      `the others wait for up to ${duration(pool.STREAM_WAIT_MS)}, and then get \`timeout\``,
    ],
    ['a time limit in the library', duration(DURATION_MS_MAX), 'it is reduced to this'],
  ];
}

function loadLimits(): Limit[] {
  return [
    ['size of a script, unpacked', size(SCRIPT_BYTES_MAX), TOO_LARGE],
    [
      'size of one statement in it. A blob takes twice its size',
      size(STATEMENT_BYTES_MAX),
      'the load fails',
    ],
    [
      'changes of a script that [runs on the leader](loading.md#scripts), compressed',
      size(memoryShare('logOfRequest')),
      'the load fails',
    ],
    [
      'size of a compressed file, unpacked',
      `${size(FREE_GROWTH_BYTES)}, plus ${countText(GROWTH_MAX)} times its packed size`,
      TOO_LARGE,
    ],
    ['duration of an upload', duration(DEFAULT_HTTP_LIMITS.requestTimeoutMs), 'status 408'],
    ['files that a node checks, converts or runs at a time', `${pool.FILES_MAX}`, 'others wait'],
  ];
}

function requestLimits(): Limit[] {
  const { bodyBytesMax, headerBytesMax } = DEFAULT_HTTP_LIMITS;
  const inLargeJson = `in JSON above ${size(json.UNCHECKED_LENGTH_MAX)}`;
  const refused = (limit: string, value: string): Limit => [limit, value, 'status 413'];
  return [
    refused('body', `${size(bodyBytesMax)}, or \`--max-body\``),
    refused('body with the settings of a database or volume', size(SETTINGS_BYTES_MAX)),
    refused('body with a user', size(USER_BYTES_MAX)),
    refused('statements', countText(STATEMENTS_MAX)),
    refused('size of all statements with their parameters', size(WORK_BYTES_MAX)),
    refused('parameters of one statement', countText(PARAMETERS_MAX)),
    refused('parameters of all statements', countText(VALUES_MAX)),
    refused('digits in a number', countText(DIGITS_MAX)),
    refused('floating-point numbers and very long integers', countText(NUMBERS_MAX)),
    refused('JSON values', `${countText(memoryShare('items'))}, or more with more memory`),
    refused('JSON arrays and objects', countText(json.CONTAINERS_MAX)),
    refused('JSON strings', countText(json.STRINGS_MAX)),
    refused('different JSON keys', countText(json.NAMES_MAX)),
    refused(`characters in a key, ${inLargeJson}`, `fewer than ${countText(json.NAME_LENGTH_MAX)}`),
    refused("fields in Hrana's protobuf", countText(FIELDS_MAX)),
    ['request line and headers', size(headerBytesMax), 'status 431'],
    ["token in a WebSocket's `hello`", size(headerBytesMax), '`unauthorized`'],
    ['a timeout', duration(TIMEOUT_MS_MAX), 'it is reduced to this'],
    ['response with `pretty`', size(PRETTY_BYTES_MAX), 'it is not indented'],
  ];
}

function nodeLimits(): Limit[] {
  const { connectionsMax, inFlightMax, bodyBytesTotalMax, unreadBytesMax } = DEFAULT_HTTP_LIMITS;
  const slowClients = `clients below ${size(CLIENT_RATE_MIN * 1000)}/s`;
  const standby = '[for a standby](../guide/two-machines.md#when-the-standby-falls-behind)';
  return [
    [
      'connections',
      `${countText(connectionsMax)}, or fewer with a low limit on open files`,
      'the longest idle connection is closed, or else the new one',
    ],
    ['requests in progress', countText(inFlightMax), 'status 503'],
    [
      'requests of one database that wait for a leader or a log entry',
      countText(WAITING_MAX),
      'status 503',
    ],
    [
      'bodies being received, and unanswered WebSocket requests',
      `${size(bodyBytesTotalMax)}, not counting the first ${size(bodies.UNCOUNTED_BYTES)} of each`,
      `status 408 for ${slowClients}, then status 503`,
    ],
    [
      'statements and parameters in progress, for each database',
      `${size(memoryShare('pending'))}, ` +
        `not counting the first ${size(pending.UNCOUNTED_BYTES)} of each request`,
      'status 503',
    ],
    [
      'large responses and cursor rows that clients have not read',
      size(unreadBytesMax),
      `responses to ${slowClients} are dropped. ` +
        'Then reads get status 503, and a response of `/db/execute` displaces the oldest',
    ],
    [
      `files of writes that a witness keeps ${standby}`,
      `${countText(handoff.FILES_MAX)}, which hold 100 GB or more`,
      'the witness stops keeping them',
    ],
  ];
}

function sectionOf(title: string, limits: readonly Limit[]): string {
  return `## ${title}\n\n${tableOf(['limit', 'value', 'beyond it'], limits)}`;
}

function size(bytes: number): string {
  return inUnits(bytes, BYTES);
}

function duration(ms: number): string {
  return inUnits(ms, TIMES);
}

/** Formats `value` in the largest unit that divides it, so that nothing is rounded. */
function inUnits(value: number, units: Units): string {
  const unit = Object.entries(units).findLast(([, factor]) => value % factor === 0);
  if (unit === undefined) throw new Error(`The limit ${value} is not a whole number`);
  const [name, factor] = unit;
  return `${countText(value / factor)} ${name}`;
}
