// npm runs this script before it packs the package, when an application installs quorlite from Git,
// and after an installation in a checkout. It is JavaScript, because Node 20 may have to run it.
/// <reference types="node" />

import { execFileSync } from 'node:child_process';
import { existsSync, symlinkSync } from 'node:fs';
import { join, relative } from 'node:path';

const root = join(import.meta.dirname, '..');
const link = join(root, 'node_modules/.bin/node');
const binary = `../node-${process.platform}-${process.arch}/bin/node`;

// When npm 10 skips the Node package of another processor, it deletes the link that both declare.
if (!existsSync(link) && existsSync(join(link, '..', binary))) symlinkSync(binary, link);

// A checkout runs the sources, so its own `npm ci` and `npx quorlite` do not wait for a build.
const { npm_command: command, npm_config_local_prefix: project = '' } = process.env;
if ((command !== 'ci' && command !== 'exec') || relative(project, root) !== '') {
  const node = existsSync(link) ? link : process.execPath;
  // Node 22 needs this flag to run TypeScript.
  const args = ['--experimental-strip-types', 'scripts/build.ts'];
  execFileSync(node, args, { cwd: root, stdio: 'inherit' });
}
