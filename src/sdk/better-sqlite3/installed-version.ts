import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

let isOld: boolean | undefined;

/**
 * Whether the application has installed a `better-sqlite3` before 11.10. There, the function of a
 * transaction may return a promise, and the transaction commits before that is settled.
 */
export function allowsPromises(): boolean {
  isOld ??= installedVersion()?.localeCompare('11.10', 'en', { numeric: true }) === -1;
  return isOld;
}

/** Looks from the main script, and then from the working directory. No module hook sees this. */
function installedVersion(): string | null {
  const [, script = ''] = process.argv;
  const starts = [...(existsSync(script) ? [realpathSync(script)] : []), join(process.cwd(), '_')];
  const manifest = starts
    .flatMap((start) => createRequire(start).resolve.paths('better-sqlite3') ?? [])
    .map((folder) => join(folder, 'better-sqlite3', 'package.json'))
    .find((path) => existsSync(path));
  if (manifest === undefined) return null;
  const { name, version } = JSON.parse(readFileSync(manifest, 'utf8')) as Record<string, string>;
  return name === 'better-sqlite3' ? (version ?? null) : null;
}
