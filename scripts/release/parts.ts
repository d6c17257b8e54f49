/** The checks of a release. */

import type { TestFile } from '../testing/tiers.ts';

/** One check, or an installation that checks need. An interrupted part starts again. */
export interface ReleasePart {
  /** The text before a slash names a group. */
  readonly name: string;
  /** For bash, in the repository. With the exit code 77, its last line is the reason for a skip. */
  readonly command: string;
  /** Earlier parts that must have passed. */
  readonly needs: readonly string[];
}

/** The tests of services that need only emulators and the packages. */
const EMULATED = /^test\/services\/(?:image|platforms|packages|virtual-machines)\.test\.ts$/;

/** The tests of services that start the test cluster of Kubernetes. */
const ON_KUBERNETES = /^test\/services\/kubernetes\/(?!csi-sanity)/;

/** The tests of services that install the executable. The others need only `dist`. */
const FROM_PACKAGES = /^test\/services\/(?:deb|deploy\/\w+-machines|containers\/upgrade)\./;

/** The search for the bugs of whole nodes has this many parts. */
const BUG_SHARES = 5;

const SOAK_SECONDS = 1800;

/** Debian 12 has no Go that is recent enough for the long run's checker. */
const NEED_GO = `go version | grep -E ' go1\\.(2[1-9]|[3-9][0-9])' && exit
echo 'install Go 1.21 or newer'
exit 77`;

const NEED_CGROUP_V1 = `test -e /sys/fs/cgroup/memory/tasks && exit
echo 'boot with systemd.unified_cgroup_hierarchy=0'
exit 77`;

const LONG_RUN = 'npm run long-run -- --duration 2h';

const BROKEN_RUN = `npm run long-run -- --duration 2m --broken --out build/long-run/broken && exit 1
grep '^FAILED: "Porcupine.* is not linearizable' build/long-run/broken/summary.txt`;

const VOLUME_SOAK = `from=$(date +%s)
export VOLUME_SEEDS=$from-$((from + 199))
echo "VOLUME_SEEDS=$VOLUME_SEEDS"
node sim/volume/core.test.ts`;

/** Returns all parts, in the order in which they run. Each test file belongs to one. */
export function releaseParts(tests: readonly TestFile[]): ReleasePart[] {
  const services = tests.filter(({ tier }) => tier === 'service').map(({ path }) => path);
  const folders = new Set(tests.filter(({ tier }) => tier !== 'service').map(folderOf));
  const emulated = services.filter((path) => EMULATED.test(path));
  const applications = services.filter((path) => !EMULATED.test(path));
  const shares = Array.from({ length: BUG_SHARES }, (_, at) => at + 1);
  return [
    { name: 'install/tests', command: 'bash .ci/install', needs: [] },
    { name: 'install/go', command: NEED_GO, needs: [] },
    part('check', 'npm run check'),
    ...[...folders].map((path) => part(`tests/${shortNameOf(path)}`, `npm test -- --ci ${path}`)),
    part('power', 'node test/power/run.ts --cuts 500'),
    part('bugs/core', 'npm run sim -- --mutations'),
    ...shares.map((n) =>
      part(`bugs/cluster-${n}`, `npm run sim:cluster -- --bugs --turn ${n}/${BUG_SHARES}`),
    ),
    part('packages/build', 'npm run build'),
    part('packages/npm', 'bash .ci/pack'),
    part('packages/executables', 'npm run build:packages'),
    part('packages/oci', 'npm run build:image'),
    { name: 'packages/image', command: 'bash .ci/image', needs: [] },
    part('install/platforms', 'test/services/platforms-install'),
    ...emulated.map((path) =>
      part(`platforms/${shortNameOf(path)}`, `npm test -- --ci ${path}`, [
        shortNameOf(path) === 'image' ? 'packages/oci' : 'packages/executables',
        'install/platforms',
      ]),
    ),
    part('install/services', 'bash .ci/services install'),
    { name: 'install/cgroup-v1', command: NEED_CGROUP_V1, needs: [] },
    ...applications.map((path) =>
      part(`services/${shortNameOf(path)}`, `bash .ci/services npm test -- --ci ${path}`, [
        FROM_PACKAGES.test(path) ? 'packages/executables' : 'packages/build',
        'install/services',
        ...(ON_KUBERNETES.test(path) ? ['install/cgroup-v1'] : []),
      ]),
    ),
    part('soak/core', `npm run sim -- --seconds ${SOAK_SECONDS}`),
    part('soak/cluster', `npm run sim:cluster -- --seconds ${SOAK_SECONDS}`),
    part('soak/sidecar', `npm run sim:sidecar -- --seconds ${SOAK_SECONDS}`),
    part('soak/volume', VOLUME_SOAK),
    part('long-run/broken', BROKEN_RUN, ['install/go']),
    part('long-run/volumes', `${LONG_RUN} --out build/long-run/volumes`, ['install/go']),
    part('long-run/drivers', `${LONG_RUN} --drivers --out build/long-run/drivers`, ['install/go']),
    { name: 'version', command: 'bash .ci/version', needs: [] },
  ];
}

function part(name: string, command: string, needs: readonly string[] = []): ReleasePart {
  return { name, command, needs: ['install/tests', ...needs] };
}

/** Returns the top folder of a unit test, or the folder in `test`. */
function folderOf({ path }: TestFile): string {
  return path.split('/', path.startsWith('test/') ? 2 : 1).join('/');
}

function shortNameOf(path: string): string {
  return path.replace(/^test\/(?:services\/)?/, '').replace(/\.test\.ts$/, '');
}
