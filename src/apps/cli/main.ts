// The entry point. bin/quorlite.js imports it after checking the Node version.

import { exitWhenFlushed } from './log-output.ts';
import { run } from './run.ts';

await exitWhenFlushed(await run(process.argv.slice(2)));
