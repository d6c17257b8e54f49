import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { status } from '@grpc/grpc-js';

import { CONSEQUENCES } from '../../src/base/pure/error-table.ts';
import { type ErrorCode, QuorliteError } from '../../src/base/pure/errors.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { statusOf } from '../../src/server/grpc/status.ts';
import { refuse } from '../../src/server/http/error.ts';
import { ROOT } from '../root.ts';
import { tableOf } from './markdown.ts';

const INTRODUCTION = `# Error codes

The code of an error is \`error.code\` in JavaScript, the header \`X-QUORLITE-ERROR\` in
[HTTP](http-api.md#errors), and the trailer \`quorlite-error\` in
[gRPC](grpc.md#errors).

- The request has changed no data, unless the table names an effect. If that is \`unknown\`,
  repeat a write only with an idempotency key.
- *Retry* says when the same request may succeed: \`soon\`; \`elsewhere\`, on another node;
  \`later\`, when the load has fallen or an operator has acted; or \`never\`.
- An HTTP status in parentheses applies to the routes that do not run SQL. The others answer 200,
  with the error in the body, as rqlite does.

`;

const REPEATED = /(?::|, so) nothing was done| A retry may succeed\.| Try another node\./g;

/** Returns the page with all error codes. Their meanings are the comments of `ErrorCode`. */
export function errorsPage(): string {
  const source = readFileSync(join(ROOT, 'src/base/pure/errors.ts'), 'utf8');
  const comments = source.matchAll(/^ {2}\/\*\*((?:[^*]|\*(?!\/))*)\*\/\n {2}\| '([\w-]+)'/gm);
  const meanings = new Map([...comments].map(([, text = '', code]) => [code, text]));
  const rows = (Object.keys(CONSEQUENCES) as ErrorCode[]).toSorted().map((code) => {
    const meaning = meanings.get(code)?.replaceAll(/\s*\n\s*\*?\s*/g, ' ');
    if (meaning === undefined) throw new Error(`The error code ${code} has no comment`);
    const error = new QuorliteError(code, '');
    const { inResults, status: number } = refuse(error);
    const { effect, retry } = CONSEQUENCES[code];
    const [http, grpc] = [
      inResults ? `200 (${number})` : number,
      statusOf(error, silentLogger).code,
    ];
    // The introduction and the column `retry` already say this.
    const brief = meaning.trim().replaceAll(REPEATED, '');
    const text = effect === 'none' ? brief : `${brief} **Effect: \`${effect}\`.**`;
    return [`\`${code}\``, text, retry, String(http), `\`${status[grpc]}\``];
  });
  return INTRODUCTION + tableOf(['code', 'meaning', 'retry', 'HTTP', 'gRPC'], rows);
}
