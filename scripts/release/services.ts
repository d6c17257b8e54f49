/** The parts for the files of test/services. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../root.ts';
import type { NamedPaths } from '../testing/named-paths.ts';
import { inputsOfTests } from './inputs.ts';
import type { ReleasePart } from './part.ts';
import { INSTALL, PACKAGES } from './preparations.ts';

/** The test of the newest Ghost and Actual, whose result can change without a commit. */
export const UNPINNED = 'test/services/applications.test.ts';

/** The tests that need only emulators and the packages. */
const EMULATED = /^(?:cgroup-v2|image|platforms|packages|virtual-machines)$/;

/** Those of them that run the image for Kubernetes. The others run the executables. */
const FROM_IMAGE = /^(?:cgroup-v2|image)$/;

/**
 * The tests that start the test cluster of Kubernetes, or limit a node's memory. They run alone:
 * the cluster has the default timeouts, and the build of its image empties `build/oci`.
 */
const ON_CGROUP_V1 = /^(?:kubernetes\/(?!csi-|helm)|volumes\/small-machine)/;

/** The tests that install the executable. The others need only `dist`. */
const FROM_EXECUTABLES = /^(?:deb|deploy\/\w+-machines|containers\/upgrade)$/;

/** Matches the line with which any other test file says why nothing may run beside it. */
const ALONE = /^\/\/ Alone: \S/m;

/** Returns the part that runs a file of test/services. */
export function servicePart(path: string, names: NamedPaths): ReleasePart {
  const name = path.replace(/^test\/services\/(.*)\.test\.ts$/, '$1');
  const inputs = inputsOfTests([path], names);
  const isAlone = ON_CGROUP_V1.test(name) || ALONE.test(readFileSync(join(ROOT, path), 'utf8'));
  const command = `npm test -- --ci ${path}`;
  if (EMULATED.test(name)) {
    const needs = [FROM_IMAGE.test(name) ? PACKAGES.oci : PACKAGES.executables, INSTALL.platforms];
    return { name: `platforms/${name}`, stage: 'second', command, needs, inputs, isAlone };
  }
  const isKubernetes = name.startsWith('kubernetes/');
  return {
    name: isKubernetes ? name : `services/${name}`,
    stage: isKubernetes ? 'second' : 'first',
    command: `bash .ci/services ${command}`,
    needs: [
      // A machine that lacks this builds and installs nothing for the part.
      ...(ON_CGROUP_V1.test(name) ? [INSTALL.cgroupV1] : []),
      FROM_EXECUTABLES.test(name) ? PACKAGES.executables : PACKAGES.build,
      INSTALL.services,
    ],
    inputs,
    isAlone,
  };
}

/** Puts the parts that run alone last, because each makes a core wait for the part before it. */
export function sharingFirst(parts: readonly ReleasePart[]): ReleasePart[] {
  return parts.toSorted((one, other) => Number(one.isAlone) - Number(other.isAlone));
}
