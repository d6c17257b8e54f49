#!/usr/bin/env node
// The launcher. It must parse on old Node versions, so that they print a clear message instead of a
// syntax error. Use only Node 12 syntax, and import everything else dynamically.

import fs from 'fs';

const built = new URL('../dist/cli/main.js', import.meta.url);
const source = new URL('../src/cli/main.ts', import.meta.url);
// A checkout runs the TypeScript sources, so it needs a newer Node than the published package.
const isCheckout = fs.existsSync(source);
const needed = isCheckout ? [24, 0] : [22, 15];
const [major, minor] = process.versions.node.split('.').map(Number);

// Only the lock of the data directory uses node:sqlite; Node 22 warns that it is experimental.
const emitWarning = process.emitWarning;
process.emitWarning = (warning, ...rest) => {
  if (!/^SQLite is an experimental/.test(warning)) emitWarning.call(process, warning, ...rest);
};

if (major > needed[0] || (major === needed[0] && minor >= needed[1])) {
  import(isCheckout ? source.href : built.href).catch(fail);
} else {
  fail(
    `quorlite needs Node ${needed.join('.')} or newer; this is Node ${process.versions.node} ` +
      `(${process.execPath}).\n` +
      '- Anywhere: install Node 24, for example from https://nodejs.org/.\n' +
      '- In a checkout: run `npm ci` once, then `npx quorlite ...` or `npm run ...`; ' +
      'they use the Node 24 that came with it.',
  );
}

function fail(reason) {
  console.error(reason);
  process.exit(1);
}
