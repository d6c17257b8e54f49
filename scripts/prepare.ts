// npm runs this script before it packs the package, and when an application installs quorlite from
// Git. It also runs it after `npm ci` in a checkout, which runs the sources and needs no build.

import { relative } from 'node:path';

import { ROOT } from './root.ts';

const { npm_command: command, npm_config_local_prefix: project = '' } = process.env;
if (command !== 'ci' || relative(project, ROOT) !== '') await import('./build.ts');
