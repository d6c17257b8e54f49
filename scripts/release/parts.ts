/** The checks of a release. They repeat nothing of `.ci/run --all`. */

import { ROOT } from '../root.ts';
import { NamedPaths } from '../testing/named-paths.ts';
import type { TestFile } from '../testing/tiers.ts';
import { ALL_FILES, isCode } from './inputs.ts';
import type { ReleasePart } from './part.ts';
import { INSTALL, PACKAGES } from './preparations.ts';
import { servicePart, sharingFirst, UNPINNED } from './services.ts';
import { soakParts } from './soak.ts';

const DOCKERFILE: ReleasePart = {
  name: 'packages/image',
  stage: 'first',
  command: 'bash .ci/image',
  needs: [],
  inputs: ALL_FILES,
  isAlone: true,
};

const CORE_BUGS: ReleasePart = {
  name: 'bugs/core',
  stage: 'first',
  command: 'npm run sim -- --mutations',
  needs: [INSTALL.tests],
  inputs: isCode,
  isAlone: true,
};

/** A version has no date until it is released, and the first stage also runs before that. */
const DATED: ReleasePart = {
  name: 'version',
  stage: 'second',
  command: 'bash .ci/version',
  needs: [],
  inputs: ALL_FILES,
  isAlone: true,
};

/** Returns all parts, in the order in which they start. */
export function releaseParts(tests: readonly TestFile[]): ReleasePart[] {
  const names = new NamedPaths(ROOT);
  const services = tests
    .filter(({ tier, path }) => tier === 'service' && path !== UNPINNED)
    .map(({ path }) => servicePart(path, names));
  const group = (name: string): ReleasePart[] =>
    sharingFirst(services.filter((part) => part.name.startsWith(`${name}/`)));
  return [
    ...Object.values(INSTALL),
    ...Object.values(PACKAGES),
    DOCKERFILE,
    CORE_BUGS,
    ...group('services'),
    // The emulators read `build/oci`, which the tests of Kubernetes empty.
    ...group('platforms'),
    ...group('kubernetes'),
    DATED,
    ...soakParts(tests, names),
  ];
}
