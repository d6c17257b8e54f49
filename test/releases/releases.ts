import { join } from 'node:path';

/** A published release. Its programs must keep working, and its data must open. */
export interface Release {
  /** Also the name of its folder in `test/releases`. */
  readonly version: string;
  readonly commit: string;
}

/** All releases, oldest first. */
export const RELEASES: readonly Release[] = [
  { version: '0.1', commit: '92eb4b3be8feb2e4e888ee0e3705e4bee13ed24f' },
  { version: '0.2', commit: 'fcaf265eac7e56bc99242efa1eda3e5fa1169d96' },
  { version: '0.3', commit: 'a0cd063abcaeb6df9d7ccef8a772eddebb9eaf6f' },
  { version: '0.4', commit: '44e92d869eb4d9f51c602448293fde3b1b130e5c' },
  { version: '0.5', commit: '271b510a0713b7690aff88ef42873f55c5ce47dc' },
  { version: '0.6', commit: 'bc293ffeabdc678e0f640830d4083352476896a2' },
  { version: '0.7', commit: '992e31abe66e8b17574ee2ca7157a0f953275aed' },
  { version: '0.8', commit: 'eba3c34e2c2f8a69442898e7aa2c02d922918ff2' },
];

/** The release from which a cluster can be upgraded while it runs. */
export const PREVIOUS: Release = releaseOf('0.8');

/** Returns the release with this version, or throws if there is none. */
export function releaseOf(version: string): Release {
  const release = RELEASES.find((known) => known.version === version);
  if (release === undefined) throw new Error(`There is no release ${version} in releases.ts`);
  return release;
}

/** Returns the absolute path of a file or folder that is kept for a release. */
export function keptPath({ version }: Release, name: string): string {
  return join(import.meta.dirname, version, name);
}
