import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';

import { packageFile } from '../../../base/system/package-files.ts';

/** Pages that earlier releases name, and the pages that have their sections now. */
const MOVED = new Map([
  ['applications.md', 'operations.md'],
  ['deploy-run.md', 'deploy.md'],
]);

/**
 * Returns a page of the package's manual as Markdown, or null if there is no such page. `topic` is
 * the page's name, an alert's name, or a link as pages write it, such as `../clones.md#move`.
 */
export function readPage(topic: string): string | null {
  const folder = fileURLToPath(packageFile('docs'));
  const given = topic.replace(/^(?:docs|\.\.)\//, '').replace(/(?:\.md)?(?:#.*|\.)?$/, '.md');
  const name = MOVED.get(given) ?? given;
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const page = [name, `runbook/${name}`].find((one) => files.includes(one.replaceAll('/', sep)));
  if (page === undefined) return null;
  return readFileSync(join(folder, page), 'utf8').replaceAll(/^<!--.*-->\n\n?/gm, '');
}
