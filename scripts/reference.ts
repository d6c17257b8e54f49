// Writes the pages of docs/reference from the source. With --check, it only
// compares them. `npm run fix` and `npm run check` run it.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { apiPage } from './reference/api.ts';
import { errorsPage } from './reference/errors.ts';
import { limitsPage } from './reference/limits.ts';
import { metricsPage } from './reference/metrics.ts';
import { optionsPage } from './reference/options.ts';
import { permissionsPage } from './reference/permissions.ts';
import { problemsPage } from './reference/problems.ts';
import { volumeSettingsPage } from './reference/volume-settings.ts';
import { ROOT } from './root.ts';

const NOTE = '<!-- `npm run fix` writes this page from the tables in the source. -->\n\n';

const pages = {
  options: optionsPage(),
  errors: errorsPage(),
  'volume-settings': volumeSettingsPage(),
  api: apiPage(),
  metrics: metricsPage(),
  permissions: permissionsPage(),
  problems: problemsPage(),
  limits: limitsPage(),
};
for (const [name, page] of Object.entries(pages)) {
  const [path, text] = [join(ROOT, `docs/reference/${name}.md`), NOTE + page];
  if (!process.argv.includes('--check')) writeFileSync(path, text);
  else if (!existsSync(path) || readFileSync(path, 'utf8') !== text) {
    console.error(`docs/reference/${name}.md is out of date: run \`npm run fix -- reference\``);
    process.exitCode = 1;
  }
}
