// The entry point. bin/quorlite.js imports it after checking the Node version.

import { exitForUncaught, exitWhenFlushed } from './log-output.ts';
import { run } from './run.ts';

process.on('uncaughtException', exitForUncaught);

// Hide Node 22's warning that node:sqlite is experimental. A node uses that module only to lock its
// data directory.
const emitWarning = process.emitWarning.bind(process);
process.emitWarning = (warning: string | Error, ...rest: readonly unknown[]): void => {
  if (String(warning).startsWith('SQLite is an experimental')) return;
  Reflect.apply(emitWarning, process, [warning, ...rest]);
};

await exitWhenFlushed(await run(process.argv.slice(2)));
