/**
 * The statements that release 0.1 rejected. It checked them only after it had logged them, so they
 * are in the log, and must fail again.
 */

import { constants } from 'node:sqlite';

import { tokensIn } from '../../../sqlite/text/names.ts';
import { TIME_FUNCTIONS } from './functions.ts';

/** One statement, as far as its text describes it. */
export interface Parsed {
  /** The first keyword in lower case. After WITH, it is the keyword of the main statement. */
  readonly verb: string;
  /** The tokens in lower case, with their quotes. */
  readonly words: readonly string[];
}

const INTERNAL = /^__quorlite_/i;
const AFTER_WITH = /^(?:select|values|insert|replace|update|delete)$/;
/** The PRAGMAs whose answer depends only on the content of the database. */
const CONTENT_PRAGMAS =
  /^(?:foreign_key_\w+|index_\w+|table_x?info|(?:integrity|quick)_check|application_id|user_\w+)$/;
const OTHER_PRAGMAS_WITH_VALUE =
  /^(?:\w+_list|compile_options|data_version|(?:freelist|page)_count)$/;
const WRITING_PRAGMAS =
  /^(?:application_id|user_version|incremental_vacuum|(?:defer_)?foreign_keys|recursive_triggers)$/;
const REJECTED_PRAGMAS = /^(?:optimize|shrink_memory|wal_checkpoint)$/;

/** Splits a statement into words, and finds its verb. */
export function parse(sql: string): Parsed {
  const words = tokensIn(sql).map(({ text }) => text.toLowerCase());
  if (words[0] !== 'with') return { verb: words[0] ?? '', words };
  for (let at = words.indexOf('('); at > 0; at = words.indexOf('(', at)) {
    at = closing(words, at) + 1;
    const verb = words[at] ?? '';
    if (AFTER_WITH.test(verb)) return { verb, words };
  }
  return { verb: '', words };
}

/** Whether `changes()` counts the statement. */
export function changesRows({ verb }: Parsed): boolean {
  return /^(?:insert|replace|update|delete)$/.test(verb);
}

/** Returns the name of a PRAGMA that is given a value, and '' for any other statement. */
export function pragmaSet({ verb, words }: Parsed): string {
  const [name = '', sign] = words.slice(words[2] === '.' ? 3 : 1);
  return verb === 'pragma' && (sign === '=' || sign === '(') ? unquote(name) : '';
}

/** Whether a statement is rejected by its text. `pragmas` are all those that SQLite knows. */
export function isRejected(parsed: Parsed, pragmas: ReadonlySet<string>): boolean {
  const { verb, words } = parsed;
  const names = words.filter((word) => !word.startsWith("'")).map(unquote);
  if (names.some((name) => INTERNAL.test(name) || name === 'pragma_optimize')) return true;
  if (names.some((name, at) => name === 'load_extension' && names[at + 1] === '(')) return true;
  if (verb === 'vacuum') return words.includes('into');
  if (verb === 'pragma' || (verb === 'explain' && words.slice(1, 4).includes('pragma'))) {
    return isRejectedPragma(words.slice(words.indexOf('pragma')), verb === 'explain', pragmas);
  }
  if (verb === 'create' && words[1] === 'view') return false;
  const isOfOneNode = (word: string): boolean => {
    const name = word.startsWith('pragma_') ? word.slice('pragma_'.length) : '';
    return pragmas.has(name) && name !== 'encoding' && !CONTENT_PRAGMAS.test(name);
  };
  const writes = verb === 'create' || changesRows(parsed);
  if (writes && names.some((name) => name === 'dbstat' || isOfOneNode(name))) return true;
  if (verb === 'create' && words[1] === 'virtual' && /__quorlite_/.test(words.join())) return true;
  return storedExpressions(parsed).some(isUnstable);
}

/** Whether SQLite's authorizer denies an action. The arguments are those of its callback. */
export function isDenied(action: number, [first, second, schema]: (string | null)[]): boolean {
  const name = first?.toLowerCase() ?? '';
  switch (action) {
    case constants.SQLITE_ATTACH:
    case constants.SQLITE_DETACH:
      return true;
    case constants.SQLITE_FUNCTION:
      return /^(?:load_extension|fts3_tokenizer)$/i.test(second ?? '');
    case constants.SQLITE_READ:
      return /^(?:sqlite_dbpage|bytecode|tables_used|__quorlite_state)$/.test(name);
    case constants.SQLITE_UPDATE:
    case constants.SQLITE_DELETE:
      return INTERNAL.test(name);
    case constants.SQLITE_DROP_TABLE:
      return INTERNAL.test(name) || name.startsWith('sqlite_stat');
    case constants.SQLITE_ANALYZE:
    case constants.SQLITE_REINDEX:
      return false;
    default:
      return schema === 'temp' || INTERNAL.test(name) || INTERNAL.test(second ?? '');
  }
}

function unquote(word: string): string {
  return /^['"`[]/.test(word) ? word.slice(1, -1) : word;
}

function isRejectedPragma(
  words: readonly string[],
  isExplained: boolean,
  pragmas: ReadonlySet<string>,
): boolean {
  const name = unquote(words[words[2] === '.' ? 3 : 1] ?? '');
  const hasValue = pragmaSet({ verb: 'pragma', words }) !== '';
  if (!pragmas.has(name) || REJECTED_PRAGMAS.test(name)) return true;
  if (name === 'incremental_vacuum' || (hasValue && WRITING_PRAGMAS.test(name))) {
    return isExplained || words[1] === 'temp';
  }
  return hasValue && !CONTENT_PRAGMAS.test(name) && !OTHER_PRAGMAS_WITH_VALUE.test(name);
}

interface Expression {
  readonly words: readonly string[];
  readonly isCheck: boolean;
}

/** Returns the CHECK constraints, generated columns and index expressions of a statement. */
function storedExpressions({ verb, words }: Parsed): Expression[] {
  const kind = verb === 'create' ? words[words[1] === 'unique' ? 2 : 1] : verb;
  const open = words.indexOf('(');
  if (kind === 'index') return [{ words: words.slice(open), isCheck: false }];
  const isTable = kind === 'table' && !words.slice(0, open).includes('as');
  if (!isTable && kind !== 'alter') return [];
  return words.flatMap((word, at) =>
    (word === 'check' || word === 'as') && words[at + 1] === '('
      ? [{ words: words.slice(at + 1, closing(words, at + 1) + 1), isCheck: word === 'check' }]
      : [],
  );
}

/**
 * Whether an expression depends on the clock. SQLite cannot tell, because the replaced functions
 * are declared deterministic.
 */
function isUnstable({ words, isCheck }: Expression): boolean {
  return words.some((word, at) => {
    if (/^current_(?:date|time|timestamp)$/.test(word)) return !isCheck;
    const timeAt = word === 'timediff' ? 0 : TIME_FUNCTIONS.get(word);
    if (timeAt === undefined || words[at + 1] !== '(') return false;
    const given = words.slice(at + 2, closing(words, at + 1));
    const lacksTime = timeAt === 0 ? given.length === 0 : !given.includes(',');
    return (
      lacksTime ||
      given.some((one) => /^(['"])(?:now|localtime|utc)\1$/.test(one)) ||
      /^'subsec(?:ond)?'$/.test(given[2 * timeAt] ?? '')
    );
  });
}

/** Returns the position of the parenthesis that closes the one at `open`. */
function closing(words: readonly string[], open: number): number {
  let depth = 0;
  for (let at = open; at < words.length; at++) {
    if (words[at] === '(') depth++;
    else if (words[at] === ')' && --depth === 0) return at;
  }
  return words.length;
}
