/** Builds requests of libSQL's Hrana protocol, with the extensions in docs/reference/clients.md. */

import type { Value } from '../../base/pure/value.ts';
import type { Condition, Statement } from '../../sqlite/request/command.ts';
import { extensionText, sessionText } from '../../sqlite/request/session-state.ts';
import type { SqlRequest } from '../api/port.ts';

/** Begins a read-only transaction. */
const BEGIN_READ = '{"stmt":{"sql":"BEGIN TRANSACTION READONLY","want_rows":false}}';
const END_READ = '{"stmt":{"sql":"COMMIT","want_rows":false}}';

/**
 * Builds the request body for `/v3/pipeline`. If `beginsRead` is true, the batch starts with an
 * extra statement that begins a read-only transaction.
 */
export function pipelineOf(question: SqlRequest, beginsRead: boolean): string {
  const { statements, isAtomic, transaction, mayStayOpen, session } = question;
  const first = beginsRead ? [BEGIN_READ] : [];
  const steps = [...first, ...statements.map((statement) => stepOf(statement, first.length))];
  const fields = `"steps":[${steps.join(',')}],"atomic":${isAtomic},"places":true`;
  const batch = `{"type":"batch","batch":{${fields}}}`;
  const requests = mayStayOpen ? batch : `${batch},{"type":"close"}`;
  const extension = extensionText(session);
  const more = extension === undefined ? '' : `,"extension":"${extension}"`;
  const state = session === undefined ? '' : `,"session":"${sessionText(session)}"${more}`;
  return `{"baton":${JSON.stringify(transaction)}${state},"requests":[${requests}]}`;
}

/** Builds a `/v3/cursor` body that runs a query inside a read-only transaction. */
export function cursorOf({ statements }: SqlRequest): string {
  const steps = [BEGIN_READ, ...statements.map((statement) => stepOf(statement, 1)), END_READ];
  return `{"batch":{"steps":[${steps.join(',')}],"atomic":false,"places":true}}`;
}

/** Builds the `/v3/pipeline` request body that rolls back an open transaction. */
export function closeOf(transaction: string): string {
  return JSON.stringify({ baton: transaction, requests: [{ type: 'close' }] });
}

/**
 * Encodes a statement as one step of a Hrana batch. `before` is the number of steps, such as BEGIN,
 * that were inserted at the start of the batch. A statement's condition refers to other steps by
 * position, so `before` is added to those positions.
 */
function stepOf({ sql, positional, named, condition }: Statement, before: number): string {
  const when = condition === undefined ? null : conditionOf(condition, before);
  let json = when === null ? '{' : `{"condition":${JSON.stringify(when)},`;
  json += `"stmt":{"sql":${JSON.stringify(sql)},"script":true`;
  if (positional.length > 0) json += `,"args":[${positional.map(valueOf).join(',')}]`;
  if (named.length > 0) {
    const list = named.map(
      ([name, value]) => `{"name":${JSON.stringify(name)},"value":${valueOf(value)}}`,
    );
    json += `,"named_args":[${list.join(',')}]`;
  }
  return `${json}}}`;
}

/** Converts a condition to Hrana's format. */
function conditionOf(condition: Condition, before: number): object {
  switch (condition.kind) {
    case 'ok':
    case 'error':
      return { type: condition.kind, step: condition.step + before };
    case 'not':
      return { type: 'not', cond: conditionOf(condition.condition, before) };
    case 'and':
    case 'or':
      return {
        type: condition.kind,
        conds: condition.conditions.map((one) => conditionOf(one, before)),
      };
    case 'autocommit':
      return { type: 'is_autocommit' };
  }
}

function valueOf(value: Value): string {
  switch (typeof value) {
    case 'string':
      return `{"type":"text","value":${JSON.stringify(value)}}`;
    case 'bigint':
      return `{"type":"integer","value":"${value}"}`;
    case 'number':
      return floatOf(value);
    default:
      if (value === null) return NULL;
      return `{"type":"blob","base64":"${Buffer.from(value).toString('base64')}"}`;
  }
}

const NULL = '{"type":"null"}';

/** Encodes a REAL. JSON has no infinity, but parsers read `1e999` as infinity. */
function floatOf(value: number): string {
  // JSON has no NaN. Send NULL, which is what SQLite would store for NaN anyway.
  if (Number.isNaN(value)) return NULL;
  const digits = Number.isFinite(value) ? String(value) : value > 0 ? '1e999' : '-1e999';
  return `{"type":"float","value":${digits}}`;
}
