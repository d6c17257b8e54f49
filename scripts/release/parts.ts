/** The checks of a release. */

import { ROOT } from '../root.ts';
import { NamedPaths } from '../testing/named-paths.ts';
import type { TestFile } from '../testing/tiers.ts';
import { ALL_FILES, type Inputs, inputsOfTests, isCode } from './inputs.ts';

/** One check, or an installation that checks need. An interrupted part starts again. */
export interface ReleasePart {
  /** The text before a slash names a group. */
  readonly name: string;
  /** For bash, in the repository. With the exit code 77, its last line says what is lacking. */
  readonly command: string;
  /** Earlier parts that must have passed. */
  readonly needs: readonly string[];
  readonly inputs: Inputs;
}

/** The tests of services that need only emulators and the packages. */
const EMULATED = /^test\/services\/(?:cgroup-v2|image|platforms|packages|virtual-machines)\.test/;

/** Those of them that run the image for Kubernetes. The others run the executables. */
const FROM_IMAGE = /^test\/services\/(?:cgroup-v2|image)\./;

/** The tests of services that start the test cluster of Kubernetes, or limit a node's memory. */
const ON_CGROUP_V1 = /^test\/services\/(?:kubernetes\/(?!csi-|helm)|volumes\/small-machine)/;

/** The tests of services that install the executable. The others need only `dist`. */
const FROM_PACKAGES = /^test\/services\/(?:deb|deploy\/\w+-machines|containers\/upgrade)\./;

/** The tests in these folders go through the whole repository. */
const READ_ALL_FILES = ['scripts', 'test/docs', 'test/package'];

/** The test of the newest Ghost and Actual, whose result can change without a commit. */
const UNPINNED = 'test/services/applications.test.ts';

/** From this seed on, the simulator of whole nodes also destroys minorities. */
const FIRST_SEED = 1_000_000;

/** Each simulator's command, and a number of seeds that takes about half an hour. */
const SIMULATORS = [
  { name: 'core', command: 'npm run sim --', extent: '--seeds 7000' },
  { name: 'cluster', command: 'npm run sim:cluster --', extent: '--draws 75' },
  { name: 'sidecar', command: 'npm run sim:sidecar --', extent: '--seeds 320' },
] as const;

const NEW_SEEDS_SECONDS = 600;

/** Debian 12 has no Go that is recent enough for the long run's checker. */
const NEED_GO = `go version | grep -E ' go1\\.(2[1-9]|[3-9][0-9])' && exit
echo 'install Go 1.21 or newer'
exit 1`;

const NEED_CGROUP_V1 = `test -e /sys/fs/cgroup/memory/tasks && exit
echo 'boot with systemd.unified_cgroup_hierarchy=0'
exit 77`;

const LONG_RUN = `npm run long-run -- --seed ${FIRST_SEED}`;

const BROKEN_RUN = `${LONG_RUN} --duration 2m --broken --out build/long-run/broken && exit 1
grep '^FAILED: "Porcupine.* is not linearizable' build/long-run/broken/summary.txt`;

const VOLUME_TEST = 'sim/volume/core.test.ts';

/** Returns all parts, in the order in which they run. Each test file belongs to one. */
export function releaseParts(tests: readonly TestFile[]): ReleasePart[] {
  const names = new NamedPaths(ROOT);
  const services = tests.filter(({ tier }) => tier === 'service').map(({ path }) => path);
  const others = tests.filter(({ tier }) => tier !== 'service').map(({ path }) => path);
  return [
    { name: 'install/tests', command: 'bash .ci/install', needs: [], inputs: isCode },
    { name: 'install/go', command: NEED_GO, needs: [], inputs: isCode },
    part('check', 'npm run check && npm run docs', { inputs: ALL_FILES }),
    ...[...Map.groupBy(others, folderOf)].map(([folder, files]) =>
      part(`tests/${shortNameOf(folder)}`, `npm test -- --ci ${folder}`, {
        inputs: READ_ALL_FILES.includes(folder) ? ALL_FILES : inputsOfTests(files, names),
      }),
    ),
    part('power', 'node test/power/run.ts --cuts 500', { inputs: isCode }),
    part('bugs/core', 'npm run sim -- --mutations', { inputs: isCode }),
    part('packages/build', 'npm run build', { inputs: ALL_FILES }),
    part('packages/npm', 'bash .ci/pack', { inputs: ALL_FILES }),
    part('packages/executables', 'npm run build:packages', { inputs: ALL_FILES }),
    part('packages/oci', 'npm run build:image', { inputs: ALL_FILES }),
    { name: 'packages/image', command: 'bash .ci/image', needs: [], inputs: ALL_FILES },
    part('survivors', 'node test/survivors/run.ts --copies 300', {
      inputs: isCode,
      needs: ['packages/build'],
    }),
    ...serviceParts(services, names),
    ...soakParts(),
    ...longRunParts(),
    part('ageing', 'npm run long-run -- --ageing', { inputs: isCode }),
    { name: 'version', command: 'bash .ci/version', needs: [], inputs: ALL_FILES },
    ...reportParts(),
  ];
}

function serviceParts(files: readonly string[], names: NamedPaths): ReleasePart[] {
  const emulated = files.filter((path) => EMULATED.test(path));
  const applications = files.filter((path) => !EMULATED.test(path) && path !== UNPINNED);
  return [
    part('install/platforms', 'test/services/platforms-install', { inputs: isCode }),
    ...emulated.map((path) =>
      part(`platforms/${shortNameOf(path)}`, `npm test -- --ci ${path}`, {
        inputs: inputsOfTests([path], names),
        needs: [
          FROM_IMAGE.test(path) ? 'packages/oci' : 'packages/executables',
          'install/platforms',
        ],
      }),
    ),
    part('install/services', 'bash .ci/services install', { inputs: isCode }),
    { name: 'install/cgroup-v1', command: NEED_CGROUP_V1, needs: [], inputs: isCode },
    ...applications.map((path) =>
      part(`services/${shortNameOf(path)}`, `bash .ci/services npm test -- --ci ${path}`, {
        inputs: inputsOfTests([path], names),
        needs: [
          FROM_PACKAGES.test(path) ? 'packages/executables' : 'packages/build',
          'install/services',
          ...(ON_CGROUP_V1.test(path) ? ['install/cgroup-v1'] : []),
        ],
      }),
    ),
  ];
}

/** The seeds are fixed, so the same code gives the same result on a machine of any speed. */
function soakParts(): ReleasePart[] {
  return [
    ...SIMULATORS.map(({ name, command, extent }) =>
      part(`soak/${name}`, `${command} --from ${FIRST_SEED} ${extent}`, { inputs: isCode }),
    ),
    part('soak/volume', volumeSoakFrom(`${FIRST_SEED}`), {
      inputs: (path) => isCode(path) || path === VOLUME_TEST,
    }),
  ];
}

function longRunParts(): ReleasePart[] {
  const options = { inputs: isCode, needs: ['install/go'] };
  const command = `${LONG_RUN} --duration 2h`;
  return [
    part('long-run/broken', BROKEN_RUN, options),
    part('long-run/volumes', `${command} --out build/long-run/volumes`, options),
    part('long-run/drivers', `${command} --drivers --out build/long-run/drivers`, options),
  ];
}

/** These parts depend on the day on which they run, and so do not block a release. */
function reportParts(): ReleasePart[] {
  const applications = `bash .ci/services install-unpinned
bash .ci/services npm test -- --ci ${UNPINNED}`;
  return [
    part('report/applications', applications, {
      inputs: (path) => isCode(path) || path === UNPINNED,
      needs: ['packages/build'],
    }),
    ...SIMULATORS.map(({ name, command }) =>
      part(`report/seeds/${name}`, `${command} --seconds ${NEW_SEEDS_SECONDS}`, { inputs: isCode }),
    ),
    part('report/seeds/volume', volumeSoakFrom('$(date +%s)'), { inputs: isCode }),
  ];
}

function volumeSoakFrom(firstSeed: string): string {
  return `from=${firstSeed}
export VOLUME_SEEDS=$from-$((from + 199))
echo "VOLUME_SEEDS=$VOLUME_SEEDS"
node ${VOLUME_TEST}`;
}

function part(
  name: string,
  command: string,
  { inputs, needs = [] }: { readonly inputs: Inputs; readonly needs?: readonly string[] },
): ReleasePart {
  return { name, command, inputs, needs: ['install/tests', ...needs] };
}

/** Returns the top folder of a unit test, or the folder in `test`. */
function folderOf(path: string): string {
  return path.split('/', path.startsWith('test/') ? 2 : 1).join('/');
}

function shortNameOf(path: string): string {
  return path.replace(/^test\/(?:services\/)?/, '').replace(/\.test\.ts$/, '');
}
