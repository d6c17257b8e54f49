import { type Finding, type Repository, type SourceFile, lineAt } from './repository.ts';

/** The maximum number of lines in a function, including its braces. */
export const FUNCTION_LINES_MAX = 70;

/**
 * A function may exceed the length limit if it consists of one `switch` and at most this many other
 * lines.
 */
const AROUND_SWITCH_LINES_MAX = 15;

/** Matches keywords such as `if`, so that `if (…) {` is not mistaken for a function. */
const STATEMENTS = /\b(?:if|for|while|switch|catch|with|await)\s*$/;

/**
 * Reports functions that are too long. Two kinds are exempt: `describe` callbacks, and functions
 * that consist mostly of one `switch`.
 */
export function checkFunctions(repository: Repository): Finding[] {
  return repository.sources.flatMap((file) =>
    findBodies(file.code)
      .map((body) => ({ ...body, lines: linesOf(file, body) }))
      .filter(({ lines }) => lines > FUNCTION_LINES_MAX)
      .filter((body) => !isDescribe(file.code, body) && !isDispatch(file, body))
      .map(({ open, lines }) => ({
        file: file.path,
        line: lineAt(file.text, open),
        message:
          `this function has ${lines} lines (limit ${FUNCTION_LINES_MAX}): ` +
          'move some of it into helper functions',
      })),
  );
}

/** The offsets of a function body's opening and closing braces. */
interface Body {
  readonly open: number;
  readonly close: number;
}

/** Finds all function bodies. The caller must first blank out comments and literals in `code`. */
export function findBodies(code: string): Body[] {
  const pairs = matchBrackets(code);
  const opens = new Set<number>();
  for (const { index } of code.matchAll(/=>\s*\{/g)) opens.add(code.indexOf('{', index));
  for (const [open, close] of pairs) {
    if (code.charAt(open) !== '(' || STATEMENTS.test(code.slice(Math.max(0, open - 20), open))) {
      continue;
    }
    const next = skipSpace(code, close + 1);
    if (code.charAt(next) === '{') opens.add(next);
    else if (code.charAt(next) === ':') {
      const body = skipType(code, next + 1, pairs);
      if (body !== undefined) opens.add(body);
    }
  }
  return [...opens]
    .sort((a, b) => a - b)
    .map((open) => ({ open, close: pairs.get(open) ?? code.length }));
}

/** Maps the offset of each opening bracket to that of its closing bracket. */
function matchBrackets(code: string): Map<number, number> {
  const pairs = new Map<number, number>();
  const open: number[] = [];
  for (const { 0: sign, index } of code.matchAll(/[()[\]{}]/g)) {
    if ('([{'.includes(sign)) {
      open.push(index);
      continue;
    }
    const start = open.pop();
    if (start !== undefined) pairs.set(start, index);
  }
  return pairs;
}

/**
 * Skips the return type that starts at offset `from`. Returns the offset of the `{` that opens the
 * function body, or undefined if no body follows. A `{` right after `:`, `|`, `&`, `<` or `,` is
 * part of the type.
 */
function skipType(
  code: string,
  from: number,
  pairs: ReadonlyMap<number, number>,
): number | undefined {
  let angles = 0;
  let last = ':';
  for (let i = skipSpace(code, from); i < code.length; i = skipSpace(code, i + 1)) {
    const char = code.charAt(i);
    if (char === '{' && !':|&<,'.includes(last)) return i;
    if ('{[('.includes(char)) i = pairs.get(i) ?? code.length;
    else if (char === '<') angles++;
    else if (char === '>') angles--;
    else if (';)]}='.includes(char) || (char === ',' && angles === 0)) return undefined;
    last = char;
  }
  return undefined;
}

function skipSpace(code: string, from: number): number {
  let i = from;
  while (i < code.length && /\s/.test(code.charAt(i))) i++;
  return i;
}

function linesOf(file: SourceFile, { open, close }: Body): number {
  return lineAt(file.text, close) - lineAt(file.text, open) + 1;
}

function isDescribe(code: string, { open }: Body): boolean {
  const line = code.slice(code.lastIndexOf('\n', open) + 1, open);
  return /\b(?:describe|suite)(?:\.\w+)?\(/.test(line);
}

function isDispatch(file: SourceFile, body: Body): boolean {
  const inside = file.code.slice(body.open, body.close);
  const pairs = matchBrackets(inside);
  return [...inside.matchAll(/\bswitch\s*\(/g)].some(({ 0: head, index }) => {
    const condition = index + head.length - 1;
    const open = inside.indexOf('{', pairs.get(condition) ?? condition);
    const close = pairs.get(open) ?? open;
    const lines = lineAt(inside, close) - lineAt(inside, open) + 1;
    return linesOf(file, body) - lines <= AROUND_SWITCH_LINES_MAX;
  });
}
