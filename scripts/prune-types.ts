import { readdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { ROOT } from './root.ts';
import { exportedSources, type Manifest } from './tidy/manifest.ts';

/** A relative import in a declaration file, without its extension. */
const IMPORTED = /(?<=\b(?:from |import[ (])["'])\.[^"']+(?=\.[jt]s["'])/g;

/**
 * Deletes the declarations in `dist` that no export of the package leads to. The compiler writes
 * one for each source file, and an application can reach few of them.
 */
export function pruneTypes(): void {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  const entries = exportedSources(manifest).flatMap(
    ({ source }) => /^src\/(.*)\.ts$/.exec(source)?.[1] ?? [],
  );
  const reached = new Set(entries.map((name) => join(ROOT, 'dist', `${name}.d.ts`)));
  for (const file of reached)
    for (const [name] of readFileSync(file, 'utf8').matchAll(IMPORTED))
      reached.add(join(dirname(file), `${name}.d.ts`));
  prune(join(ROOT, 'dist'), reached);
}

function prune(folder: string, kept: ReadonlySet<string>): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) prune(path, kept);
    else if (path.endsWith('.d.ts') && !kept.has(path)) rmSync(path);
  }
  if (readdirSync(folder).length === 0) rmdirSync(folder);
}
