/** The parts that other parts need: installations, and the builds of the packages. */

import { ALL_FILES, isCode } from './inputs.ts';
import type { ReleasePart } from './part.ts';

type Named<Name extends string> = Readonly<Record<Name, ReleasePart>>;

/** Debian 12 has no Go that is recent enough for the long run's checker. */
const NEED_GO = `go version | grep -E ' go1\\.(2[7-9]|[3-9][0-9])' && exit
echo 'install Go 1.27 or newer'
exit 1`;

const NEED_CGROUP_V1 = `test -e /sys/fs/cgroup/memory/tasks && exit
echo 'boot with systemd.unified_cgroup_hierarchy=0'
exit 77`;

const tests = installation('tests', 'bash .ci/install', []);

/** Each installs what is missing, or checks what the machine must bring. */
export const INSTALL: Named<'tests' | 'go' | 'cgroupV1' | 'services' | 'platforms'> = {
  tests,
  go: installation('go', NEED_GO, []),
  cgroupV1: installation('cgroup-v1', NEED_CGROUP_V1, []),
  services: installation('services', 'bash .ci/services install', [tests]),
  platforms: installation('platforms', 'test/services/platforms-install', [tests]),
};

/** Each is also a check of the first stage, and begins by deleting `dist`. */
export const PACKAGES: Named<'build' | 'npm' | 'executables' | 'oci'> = {
  build: packaging('build', 'npm run build'),
  npm: packaging('npm', 'bash .ci/pack'),
  executables: packaging('executables', 'npm run build:packages'),
  oci: packaging('oci', 'npm run build:image'),
};

function installation(name: string, command: string, needs: readonly ReleasePart[]): ReleasePart {
  const stage = 'installation';
  return { name: `install/${name}`, stage, command, needs, inputs: isCode, isAlone: true };
}

function packaging(name: string, command: string): ReleasePart {
  return {
    name: `packages/${name}`,
    stage: 'first',
    command,
    needs: [tests],
    inputs: ALL_FILES,
    isAlone: true,
  };
}
