import { exportedSources, readManifest } from './manifest.ts';
import { type Finding, type Repository, fileAt, isTest } from './repository.ts';

/** The sign before the version of each package whose internals we read. Others have `^`. */
const NARROW_RANGES: Readonly<Record<string, string>> = {
  // `src/sqlite/wasm` knows the memory layout of one build.
  '@sqlite.org/sqlite-wasm': '',
  // `src/server/grpc` reads private fields of a call.
  '@grpc/grpc-js': '~',
};

const VERSION = /^(?:npm:.+@)?([~^]?)\d+\.\d+\.\d+(?:-[\w.]+)?$/;

/** Checks that the exports of package.json exist, and that it declares all imports of src/. */
export function checkPackages(repository: Repository): Finding[] {
  return [
    ...checkEntries(repository),
    ...checkVersions(repository),
    ...checkDeclared(repository),
    ...checkLockfile(repository),
  ];
}

function checkEntries(repository: Repository): Finding[] {
  const manifest = readManifest(repository);
  const missingExports = exportedSources(manifest)
    .filter(({ source }) => fileAt(repository, source) === undefined)
    .map(({ subpath, source }) => inManifest(repository, subpath, `missing file ${source}`));
  const missingPrograms = Object.entries(manifest.bin ?? {})
    .filter(([, path]) => fileAt(repository, path) === undefined)
    .map(([name, path]) => inManifest(repository, name, `missing file ${path}`));
  return unique([...missingExports, ...missingPrograms]);
}

/**
 * Users install without the lockfile. An exact version would keep security fixes from them, and
 * give them a second copy as soon as another package needs a newer one.
 */
function checkVersions(repository: Repository): Finding[] {
  const { dependencies, devDependencies, optionalDependencies } = readManifest(repository);
  const published = { ...dependencies, ...optionalDependencies };
  return Object.entries({ ...devDependencies, ...published }).flatMap(([name, version]) => {
    const sign = name in published ? (NARROW_RANGES[name] ?? '^') : '';
    if (version.startsWith('file:') || VERSION.exec(version)?.[1] === sign) return [];
    const wanted = sign === '' ? 'pin one exact version' : `write a range with ${sign}`;
    return [inManifest(repository, name, `${wanted} instead of ${version}`)];
  });
}

function checkDeclared(repository: Repository): Finding[] {
  const { dependencies, optionalDependencies, peerDependencies } = readManifest(repository);
  const declared = { ...dependencies, ...optionalDependencies, ...peerDependencies };
  return repository.sources
    .filter(({ path }) => path.startsWith('src/') && !isTest(path))
    .flatMap((file) =>
      file.imports
        .filter(({ specifier }) => !/^(?:\.|node:)/.test(specifier))
        .map(({ specifier, line }) => ({ name: packageName(specifier), line }))
        .filter(({ name }) => !(name in declared))
        .map(({ name, line }) => ({
          file: file.path,
          line,
          message: `${name} is not in the dependencies: npm would not install it for users`,
        })),
    );
}

/** Reports registry URLs in the lockfile, which would force everyone to use the same registry. */
function checkLockfile(repository: Repository): Finding[] {
  const file = fileAt(repository, 'package-lock.json');
  return (file?.lines ?? []).flatMap((text, i) =>
    /"resolved":\s*"https?:/.test(text)
      ? [
          {
            file: 'package-lock.json',
            line: i + 1,
            message: 'the lockfile contains a registry URL: run `npm install` to remove it',
          },
        ]
      : [],
  );
}

function packageName(specifier: string): string {
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');
}

function inManifest(repository: Repository, key: string, instruction: string): Finding {
  const lines = fileAt(repository, 'package.json')?.lines ?? [];
  const line = lines.findIndex((text) => text.includes(`"${key}":`)) + 1;
  return { file: 'package.json', line: Math.max(line, 1), message: `${key}: ${instruction}` };
}

/**
 * Removes duplicate findings. A missing file can be reported twice, because the `types` and
 * `default` paths of an export in package.json are built from the same source file.
 */
function unique(findings: readonly Finding[]): Finding[] {
  return [...new Map(findings.map((finding) => [finding.message, finding])).values()];
}
