/** What docs/reference/system.md says. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../scripts/root.ts';

/** Returns the names in the first column of the table below a heading, sorted. */
export function namesInTable(heading: string): string[] {
  const page = readFileSync(join(ROOT, 'docs/reference/system.md'), 'utf8');
  const [section] = page.split(/^## /m).filter((text) => text.startsWith(`${heading}\n`));
  const cells = [...section.matchAll(/^\|([^|]*)/gm)].map(([, cell]) => cell).join();
  return [...cells.matchAll(/`([^`]+)`/g)].map(([, name]) => String(name)).sort();
}
