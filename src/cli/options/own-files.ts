/** The one list of a node's own files. Each check of volumes and of permissions reads it. */

import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

import { assert } from '../../base/pure/assert.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { packageFile } from '../../base/system/package-files.ts';
import { kebabCase, optionEntries, type OptionTable } from './table.ts';

/** Returns the files that the rows of `table` declare, and those that every node has. */
export function ownFilesOf<V>(table: OptionTable<V>, options: NoInfer<V>): OwnFile[] {
  const declared = optionEntries(table).flatMap(([name, { ownFile }]): OwnFile[] => {
    const value: unknown = options[name as keyof V];
    if (ownFile === undefined || value === null) return [];
    const source = `--${kebabCase(name)}`;
    const what = `${ownFile.what} (${source})`;
    const paths = ownFile.pathsIn?.(value) ?? [value];
    return paths.map((path) => {
      assert(typeof path === 'string', () => `The row of ${source} needs pathsIn`);
      return { path: resolve(path), source, what, use: ownFile.use ?? 'trusted' };
    });
  });
  return [...declared, ...filesOfProcess()];
}

/** The `pathsIn` of an option that takes either a file or a value, such as a URL. */
export function existingFile(value: string): string[] {
  return existsSync(value) ? [value] : [];
}

/** The `pathsIn` of an option that takes the URL of a directory or of a bucket. */
export function directoryOfUrl(value: string): string[] {
  const url = URL.parse(value);
  return url?.protocol === 'file:' && url.host === '' ? [fileURLToPath(url)] : [];
}

function filesOfProcess(): OwnFile[] {
  const trusted = (path: string, what: string): OwnFile => ({
    path: resolve(path),
    source: what,
    what,
    use: 'trusted',
  });
  const cache = process.env['NODE_COMPILE_CACHE'] ?? '';
  return [
    ...(cache === '' ? [] : [trusted(cache, "Node's cache (NODE_COMPILE_CACHE)")]),
    trusted(tmpdir(), "the node's temporary folder (TMPDIR)"),
    trusted(fileURLToPath(packageFile('')), 'quorlite itself'),
    trusted(process.execPath, 'Node'),
  ];
}
