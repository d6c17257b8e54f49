/** The files that come with the manual, such as units, Compose files, alert rules and examples. */

import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { isSystemError } from '../../base/system/failures.ts';
import { packageFile } from '../../base/system/package-files.ts';

/** Matches their paths in the package, and those of the manual. */
const GUIDE_PATH = /^(?:(?:deploy|docs|examples|proto)(?:\/|$)|[A-Z-]+(?:\.md)?$)/;

/**
 * Returns the paths of the files outside `docs` that `topic` can mean. `topic` is the name of a
 * file or a folder, with any of its parents, or a link as pages write it.
 */
export function findGuideFiles(topic: string): string[] {
  const name = topic.replace(/^(?:\.\.?\/)+/, '').replace(/(?:#.*|[./])$/, '');
  return filesIn('').filter(
    (file) => !file.startsWith('docs/') && `/${file}/`.includes(`/${name}/`),
  );
}

/** Returns the exact content of a file that `findGuideFiles` has named. */
export function readGuideFile(file: string): string {
  return fs.readFileSync(pathOf(file), 'utf8');
}

/**
 * Copies the manual and its files to a new or empty folder.
 *
 * @throws {QuorliteError} `configuration`
 */
export function copyGuideFiles(folder: string): void {
  const refusal = (reason: string): QuorliteError =>
    new QuorliteError(
      'configuration',
      `Cannot copy the manual to ${folder}: ${reason}. Name a new or empty folder`,
    );
  try {
    fs.mkdirSync(folder, { recursive: true });
    if (fs.readdirSync(folder).length > 0) throw refusal('it has files');
    for (const file of filesIn('')) copy(pathOf(file), join(folder, file));
  } catch (error) {
    throw isSystemError(error) ? refusal(messageOf(error)) : error;
  }
}

function copy(source: string, target: string): void {
  const content = fs.readFileSync(source);
  // The single executable unpacks its scripts without the right to run them.
  const isScript = content.toString('latin1', 0, 2) === '#!';
  const mode = fs.statSync(source).mode | (isScript ? 0o311 : 0o200);
  fs.mkdirSync(dirname(target), { recursive: true });
  fs.writeFileSync(target, content, { mode, flag: 'wx' });
}

/** `prefix` is empty, or a folder of the package with a final slash. */
function filesIn(prefix: string): string[] {
  return fs.readdirSync(pathOf(prefix), { withFileTypes: true }).flatMap((entry) => {
    const path = prefix + entry.name;
    if (!GUIDE_PATH.test(path) || entry.name === 'node_modules') return [];
    return entry.isDirectory() ? filesIn(`${path}/`) : [path];
  });
}

function pathOf(file: string): string {
  return join(fileURLToPath(packageFile('')), file);
}
