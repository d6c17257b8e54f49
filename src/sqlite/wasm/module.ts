import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

import { compileModule } from './processor.ts';
import './webassembly.ts';

/**
 * The `sqlite3_sourceid` of the supported build, 3.54.1. Before upgrading, review the release
 * notes, `value-layout.ts`, `program.ts` and the tests.
 */
export const SOURCE_ID =
  '2026-10-16 14:45:20 555e07ef33f69a0957d24d8e555b702464a131d6f1607f4c3c1e4551e8e6ca76';

let compiled: WebAssembly.Module | undefined;

/**
 * Returns SQLite's official WebAssembly build, which is compiled on the first call. Post the result
 * to worker threads, so that they do not have to compile it again.
 *
 * @throws {QuorliteError} `configuration` if the processor is too old
 */
export function loadModule(): WebAssembly.Module {
  // An application's loader may convert this module to CommonJS, without `import.meta.resolve`.
  compiled ??= compileModule(
    readFileSync(createRequire(import.meta.url).resolve('@sqlite.org/sqlite-wasm/sqlite3.wasm')),
  );
  return compiled;
}
