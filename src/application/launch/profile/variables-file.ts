/** Reads a file of `NAME=value` lines, such as `.env`. No message quotes a value. */

import fs from 'node:fs/promises';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { decodeTextFile } from '../../../base/pure/text-file.ts';
import { pinPath } from '../../../process/pinned-path.ts';

/** Linux refuses to start a program with a variable of 128 KiB. */
const FILE_BYTES_MAX = 64 * 1024;

/** Each variable takes some bytes of one argument, which has the same limit. */
const VARIABLES_MAX = 1000;

const BLANK = /^(?:\s+|[#;][^\n]*)*/;
const NAME = /^(?:export[ \t]+)?([A-Za-z_][\w.-]*)[^\S\n]*=/;
const QUOTED = /^[^\S\n]*(?:'([^']*)'|"((?:[^"\\]|\\[^])*)")[^\S\n]*(?:#[^\n]*)?(?=\n|$)/;

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', r: '\r', '\n': '' };

/** A value, with the length of its source, and the part of that which a shell would expand. */
interface ParsedValue {
  readonly value: string;
  readonly length: number;
  readonly expandable: string;
}

/** @throws {QuorliteError} `configuration` */
export async function readVariables(file: string): Promise<Record<string, string>> {
  try {
    using pinned = pinPath(file);
    const stats = await fs.stat(pinned.path);
    if (!stats.isFile() || stats.size > FILE_BYTES_MAX)
      throw new Error('expected a file of at most 64 KiB');
    return parseVariables(decodeTextFile(await fs.readFile(pinned.path)));
  } catch (cause) {
    const text = `Cannot read the application's variables from ${file}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}

/** The last assignment to a name counts. @throws an error that names the line */
export function parseVariables(given: string): Record<string, string> {
  const text = given.replaceAll(/\r+\n|\r/g, '\n');
  const variables = new Map<string, string>();
  let rest = text.replace(BLANK, '');
  try {
    while (rest !== '') {
      const [head, name] = NAME.exec(rest) ?? [];
      if (head === undefined || name === undefined) throw new Error('is not NAME=value');
      const parsed = valueAt(rest.slice(head.length));
      variables.set(name, parsed.value);
      check(parsed, variables);
      rest = rest.slice(head.length + parsed.length).replace(BLANK, '');
    }
  } catch (cause) {
    const line = text.slice(0, -rest.length).split('\n').length;
    throw new Error(`line ${line} ${messageOf(cause)}`, { cause });
  }
  return Object.fromEntries(variables);
}

function valueAt(text: string): ParsedValue {
  const [source = '', single, double] = QUOTED.exec(text) ?? [];
  if (single !== undefined) return { value: single, length: source.length, expandable: '' };
  if (double !== undefined) {
    const value = double.replaceAll(/\\([nr\n"\\$`])/g, (_, one: string) => ESCAPED[one] ?? one);
    return { value, length: source.length, expandable: double.replaceAll(/\\./g, ' ') };
  }
  const line = text.replace(/\n.*/s, '');
  const value = line.replace(/\s#.*/s, '').trim();
  if (/^["'“”„‘’]/.test(value))
    throw new Error('needs one pair of straight quotes around the whole value');
  if (value.endsWith('\\')) throw new Error('ends with a backslash. Put the value in quotes');
  return { value, length: line.length, expandable: value };
}

/** Some readers of such files expand variables. Any other `$`, as in a password, is text. */
function check({ value, expandable }: ParsedValue, known: ReadonlyMap<string, string>): void {
  if (known.size > VARIABLES_MAX) throw new Error(`exceeds ${VARIABLES_MAX} variables`);
  if (value.includes('\0')) throw new Error('has a zero byte');
  const names = expandable.match(/(?<=\$)\w+/g) ?? [];
  const isExpanding = /\$(?:[{(]|(?:PATH|HOME|USER|PWD)\b)/.test(expandable);
  if (isExpanding || names.some((name) => known.has(name)))
    throw new Error(
      'has a $ that would not be expanded. Write the value out, or put it in single quotes',
    );
}
