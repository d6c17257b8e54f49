#!/usr/bin/env node
// The launcher of the `quorlite` command. Old Node versions must be able to parse this file, so
// that it can ask the user to upgrade instead of failing with a syntax error. Use only Node 12
// syntax, and import the rest of quorlite dynamically.

import fs from 'fs';

const built = new URL('../dist/cli/main.js', import.meta.url);
const source = new URL('../src/cli/main.ts', import.meta.url);
// A checkout runs the TypeScript sources, so it needs a newer Node than the published package.
const isCheckout = fs.existsSync(source);
const needed = isCheckout ? [26, 0] : [22, 15];
const [major, minor] = process.versions.node.split('.').map(Number);

if (!isCheckout && !fs.existsSync(built)) {
  fail(
    'This copy of quorlite is not built. An installation from Git must be allowed to run ' +
      'scripts: install it again without --ignore-scripts, or install the tarball of `npm pack`.',
  );
} else if (major > needed[0] || (major === needed[0] && minor >= needed[1])) {
  import(isCheckout ? source.href : built.href).catch(fail);
} else {
  fail(
    `quorlite needs Node ${needed.join('.')} or newer; this is Node ${process.versions.node} ` +
      `(${process.execPath}).\n` +
      '- Install Node 26, for example from https://nodejs.org/.\n' +
      '- Or, in a Git checkout, run `npm ci` once, then `npx quorlite ...` or `npm run ...`. ' +
      'These commands use the Node 26 that `npm ci` installs.',
  );
}

function fail(reason) {
  console.error(reason);
  process.exit(1);
}
