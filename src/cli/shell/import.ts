import { parseArgs } from 'node:util';

import type { ImportPlan } from '../../programs/import/inspect.ts';
import { createOf, insertOf, tuplesOf } from '../../programs/import/write.ts';
import { importedOf, importFile } from '../import/file.ts';
import { fileFlags, importOptionsOf } from '../import/options.ts';
import { kebabCase, optionEntries, resolveOptions } from '../options/table.ts';
import { refusal, type Shell } from './commands/command.ts';
import { SEPARATORS } from './row-format.ts';
import type { Session } from './session.ts';

/**
 * `.import`. As in SQLite's shell, it sends CSV fields as text, unless `--infer` or `--exact` is
 * given, and `--csv` overrides the mode and the separator.
 */
export async function importCommand(
  { session, client }: Shell,
  args: readonly string[],
): Promise<void> {
  const specs = optionEntries(fileFlags);
  const types = specs.map(([name, { placeholder }]) => [
    kebabCase(name),
    { type: placeholder === '' ? 'boolean' : 'string' },
  ]);
  const { values, positionals } = parseArgs({
    args: [...args],
    options: {
      ...(Object.fromEntries(types) as object),
      csv: { type: 'boolean' },
      infer: { type: 'boolean' },
    },
    allowPositionals: true,
  });
  const [file, table, ...rest] = positionals;
  if (file === undefined || table === undefined || rest.length > 0)
    throw refusal('Cannot run .import: the syntax is .import [OPTION…] FILE TABLE');
  const given: Readonly<Record<string, string | boolean | undefined>> = values;
  const flags = Object.fromEntries(
    specs.map(([name]) => [name, given[kebabCase(name)]?.toString()]),
  );
  const chosen = importOptionsOf(
    resolveOptions(fileFlags, { flags, env: {}, envPrefix: '', file: null }),
  );
  const { mode, separator } = values.csv
    ? { mode: 'csv' as const, separator: null }
    : session.format;
  const options = {
    ...chosen,
    format: values.csv ? ('csv' as const) : chosen.format,
    isText: values.infer !== true && !chosen.isExact,
    separator: chosen.separator ?? separator,
    usualSeparator: SEPARATORS[mode] ?? ',',
  };
  const { timeoutMs, signal } = session;
  const instead = session.plan.begin === null ? null : (plan: ImportPlan) => hold(session, plan);
  const job = { file, table, options, connection: client, timeoutMs, signal, instead };
  session.write(`${importedOf((await importFile(job)).count)}\n`);
}

/** Adds the rows to the transaction that the shell collects until `COMMIT`. */
async function hold(session: Session, plan: ImportPlan): Promise<number> {
  const { table, fields, isNew } = plan;
  if (isNew) await session.add({ sql: createOf(table, fields), line: 1 });
  let count = 0;
  for await (const tuples of tuplesOf(plan)) {
    for (const tuple of tuples)
      await session.add({ sql: insertOf(table, tuple), line: tuple.line });
    count += tuples.length;
  }
  return count;
}
