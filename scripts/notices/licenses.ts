/** Reads the license texts of an installed package. */

import { readdirSync, readFileSync } from 'node:fs';
import { basename, join, sep } from 'node:path';

import { ROOT } from '../root.ts';

/** These ask at most that their text accompanies a copy. Read another one before you add it. */
const KNOWN = new Set(['0BSD', 'Apache-2.0', 'BSD-3-Clause', 'ISC', 'MIT', 'Unlicense']);

const LICENSE_FILE = /^(?:licen[cs]e|notice|copying|copyright)[\w-]*(?:\.md|\.txt)?$/i;

/** This copy of the Apache License names no owner, so it serves each package that brings none. */
const APACHE_TEXT = 'node_modules/@grpc/grpc-js/LICENSE';

/** One text, and the software to which it applies. */
export interface LicenseNotice {
  readonly subject: string;
  readonly text: string;
}

interface Described {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

/**
 * Returns the notices of the package in `directory`, including those of code that it has copied.
 *
 * @throws {Error} if the license is unknown, or its text is missing
 */
export function noticesOfPackage(directory: string): LicenseNotice[] {
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, version, license = 'none' } = JSON.parse(manifest) as Described;
  const refusal = (reason: string): Error =>
    new Error(`Cannot ship ${name}: ${reason}. Replace it, or extend scripts/notices/licenses.ts`);
  if (!KNOWN.has(license)) throw refusal(`its license ${JSON.stringify(license)} is unknown`);
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((file) => file.replaceAll(sep, '/'))
    .filter((file) => LICENSE_FILE.test(basename(file)) && !file.includes('node_modules/'))
    .toSorted();
  const subject = `${name} ${version} (${license})`;
  const notices = files.map((file) => ({
    subject: file.includes('/') ? `${name} ${version}, ${file}` : subject,
    text: readFileSync(join(directory, file), 'utf8'),
  }));
  if (files.some((file) => /^(?:licen|copying)[^/]*$/i.test(file))) return notices;
  if (license !== 'Apache-2.0') throw refusal('it has no license file');
  return [{ subject, text: readFileSync(join(ROOT, APACHE_TEXT), 'utf8') }, ...notices];
}
