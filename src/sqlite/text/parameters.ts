import { tokensIn } from './names.ts';
import { splitScript } from './splitter.ts';

/** SQLite rejects a statement with a higher parameter number (SQLITE_MAX_VARIABLE_NUMBER). */
const NUMBER_MAX = 32_766;

/**
 * Returns the parameters of one statement, in the order of their numbers. Each element is what
 * `sqlite3_bind_parameter_name` returns: a name with its prefix, or null for a plain `?`.
 */
export function parameterNames(sql: string): readonly (string | null)[] {
  const names: (string | null)[] = [];
  const seen = new Set<string>();
  for (const { text } of /[?:@$#]/.test(sql) ? tokensIn(sql) : []) {
    const number = text.startsWith('?') ? Number(text.slice(1)) : 0;
    if (text === '?') names.push(null);
    else if (number >= 1 && number <= NUMBER_MAX) {
      while (names.length < number) names.push(null);
      names[number - 1] ??= text;
    } else if (/^[:@$#]./.test(text) && !seen.has(text)) {
      seen.add(text);
      names.push(text);
    }
  }
  return names;
}

/** Splits SQL into statements. Each takes as many of the next values as it has parameters. */
export function splitWithValues<Value>(
  sql: string,
  values: readonly Value[],
): { readonly sql: string; readonly positional: readonly Value[] }[] {
  let end = 0;
  return splitScript(sql).map(({ text }) => {
    const start = end;
    if (start < values.length) end += parameterNames(text).length;
    return { sql: text, positional: values.slice(start, end) };
  });
}
