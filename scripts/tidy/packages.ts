import { exportedSources, readManifest } from './manifest.ts';
import { type Finding, type Repository, fileAt, isTest } from './repository.ts';

/** A package in the lockfile, which lists it under its path. */
interface LockedPackage {
  readonly version: string;
  readonly dev?: boolean;
  readonly dependencies?: Readonly<Record<string, string>>;
}

/** Checks that the exports of package.json exist, and that it declares all imports of src/. */
export function checkPackages(repository: Repository): Finding[] {
  return [
    ...checkEntries(repository),
    ...checkVersions(repository),
    ...checkDependents(repository),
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

function checkVersions(repository: Repository): Finding[] {
  const { dependencies, devDependencies, optionalDependencies } = readManifest(repository);
  return Object.entries({ ...dependencies, ...devDependencies, ...optionalDependencies })
    .filter(([, version]) => !version.startsWith('file:'))
    .filter(([, version]) => !/^(?:npm:.+@)?\d+\.\d+\.\d+(?:-[\w.]+)?$/.test(version))
    .map(([name, version]) =>
      inManifest(repository, name, `pin one exact version instead of ${version}`),
    );
}

/**
 * Reports a package that shares a pinned dependency with quorlite, but is not pinned itself. Users
 * install without the lockfile, so they get that package's newest release. If the release needs a
 * newer version of the dependency, npm installs another copy for each such package.
 */
function checkDependents(repository: Repository): Finding[] {
  const lockfile = fileAt(repository, 'package-lock.json');
  if (lockfile === undefined) return [];
  const { packages } = JSON.parse(lockfile.text) as { packages: Record<string, LockedPackage> };
  const { dependencies, optionalDependencies } = readManifest(repository);
  const pinned = { ...dependencies, ...optionalDependencies };
  return Object.entries(packages).flatMap(([path, locked]) => {
    const name = path.replace(/^node_modules\//, '');
    if (path === '' || locked.dev === true || name in pinned) return [];
    const instruction = `pin ${name} ${locked.version} too, which depends on it`;
    return Object.keys(locked.dependencies ?? {})
      .filter((needed) => needed in pinned && !(`${path}/node_modules/${needed}` in packages))
      .map((needed) => inManifest(repository, needed, instruction));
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
