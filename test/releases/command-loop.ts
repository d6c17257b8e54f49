// Runs the built command in its first argument once for each message from the parent process.
// Each run evaluates the entry point anew, and shares the modules that it imports.

import { on } from 'node:events';
import { pathToFileURL } from 'node:url';

import type { Ended } from '../cluster/program.ts';

const [node, , main] = process.argv;
const output = { stdout: '', stderr: '' };
const { exit } = process;
process.once('disconnect', () => exit(1));

for (const name of ['stdout', 'stderr'] as const) {
  process[name].write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    output[name] += Buffer.from(chunk).toString();
    const done = rest.at(-1);
    if (typeof done === 'function') queueMicrotask(() => done());
    return true;
  };
}

let runs = 0;
for await (const [args] of on(process, 'message')) {
  const exited = Promise.withResolvers<number>();
  output.stdout = '';
  output.stderr = '';
  Object.assign(process, { argv: [node, main, ...args], exit: exited.resolve });
  await import(`${pathToFileURL(String(main)).href}?run=${runs++}`);
  const ended: Ended = { code: await exited.promise, ...output };
  process.send?.(ended);
}
