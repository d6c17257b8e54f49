/** Writes THIRD-PARTY-NOTICES for each kind of package, from what that package contains. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../root.ts';
import { findPackage, standalonePackages } from '../standalone-files.ts';
import { type LicenseNotice, noticesOfPackage } from './licenses.ts';

/** The file's name in all packages. */
export const NOTICES = 'THIRD-PARTY-NOTICES';

const RULE = '='.repeat(80);

/** Returns the notices of the npm package. The console must be built. */
export function npmNotices(): string {
  return format('npm installs the dependencies separately, under their own licenses.', bundled());
}

/** Returns the notices of a folder with the package and its dependencies. */
export function standaloneNotices(): string {
  return format('Node.js and the system bring their own notices.', standalone());
}

/** Returns the notices of the executable. It contains this version of Node. */
export function executableNotices(): string {
  const subject = `Node.js ${process.versions.node}, and the libraries in it`;
  const text = readFileSync(nodeLicense(), 'utf8');
  const scope = "In an image, the system's packages have their notices in /usr/share/doc.";
  return format(scope, [...standalone(), { subject, text }]);
}

/** Node's distributions have the program in `bin`, except on Windows. */
function nodeLicense(): string {
  const places = ['../../LICENSE', '../LICENSE'].map((path) => join(process.execPath, path));
  const found = places.find((path) => existsSync(path));
  if (found !== undefined) return found;
  throw new Error(`Cannot find the license of ${process.execPath}. Start the build with npm run`);
}

/** The libraries of the console, and the helper functions that both bundlers insert. */
function bundled(): LicenseNotice[] {
  const listed = readFileSync(join(ROOT, 'dist/console/LICENSES.md'), 'utf8');
  const libraries = listed.match(/(?<=^## )\S+(?= - \d)/gm);
  if (libraries === null) throw new Error('Cannot find a package in dist/console/LICENSES.md');
  const noticesOf = (name: string): LicenseNotice[] => noticesOfPackage(findPackage(name, ROOT));
  // Vite's file goes on with its own dependencies, of which the console has nothing.
  const helpers = ['rolldown', 'vite'].flatMap(noticesOf).map(({ subject, text }) => ({
    subject: `helper functions of ${subject}`,
    text: text.replace(/^# Licenses of bundled dependencies[^]*/m, ''),
  }));
  return [...libraries.flatMap(noticesOf), ...helpers];
}

function standalone(): LicenseNotice[] {
  return [...sqlite(), ...bundled(), ...standalonePackages().flatMap(noticesOfPackage)];
}

/** The package of SQLite has no license file for the code in its WebAssembly module. */
function sqlite(): LicenseNotice[] {
  const own = readFileSync(join(ROOT, 'LICENSE'), 'utf8');
  const mit = (owner: string): string => own.replace(/^Copyright .*/m, `Copyright (c) ${owner}`);
  return [
    {
      subject: 'SQLite',
      text: 'SQLite is in the public domain: https://sqlite.org/copyright.html',
    },
    { subject: "Emscripten (MIT), in SQLite's build", text: mit('2010-2014 Emscripten authors') },
    { subject: "musl (MIT), in SQLite's build", text: mit('2005-2020 Rich Felker, et al.') },
  ];
}

/** A text that several packages share appears once. */
function format(scope: string, notices: readonly LicenseNotice[]): string {
  const byText = Map.groupBy(notices, ({ text }) => text.replaceAll('\r\n', '\n').trimEnd());
  const sections = [...byText].map(([text, same]) => {
    const subjects = new Set(same.map(({ subject }) => subject));
    return [RULE, ...subjects, RULE, '', text, ''].join('\n');
  });
  return ['This copy of quorlite contains the software below.', scope, '', ...sections].join('\n');
}
