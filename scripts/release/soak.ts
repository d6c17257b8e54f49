/** The parts of the soak. Each is a piece of at most two hours. */

import { VERSION } from '../../src/base/pure/version.ts';
import type { NamedPaths } from '../testing/named-paths.ts';
import type { TestFile } from '../testing/tiers.ts';
import { inputsOfTests, isCode } from './inputs.ts';
import { type ReleasePart, SEEDS_MARK } from './part.ts';
import { INSTALL, PACKAGES } from './preparations.ts';
import { repeatingTests } from './repeated.ts';
import { servicePart, sharingFirst, UNPINNED } from './services.ts';

/** From this seed on, the simulator of whole nodes also destroys minorities. */
const LOWEST_SEED = 1_000_000;

/** No part runs more seeds than this, so no two versions share one. */
const SEEDS_PER_VERSION = 10_000;

const STORY_SHARDS = 4;

const VOLUME_TEST = 'sim/volume/core.test.ts';

/** A simulator, and how many seeds it runs in the soak and in a report. */
interface Simulator {
  readonly name: string;
  /** For bash, with the seeds in `$from`, `$to` and `$count`. */
  readonly command: string;
  readonly soak: number;
  readonly report: number;
  /** Whether it starts a process on each core. */
  readonly isAlone: boolean;
}

const SIMULATORS: readonly Simulator[] = [
  {
    name: 'core',
    command: 'npm run sim -- --from $from --seeds $count',
    soak: 7000,
    report: 2400,
    isAlone: true,
  },
  {
    name: 'draws',
    command: 'npm run sim:cluster -- --from $from --draws $count',
    soak: 75,
    report: 25,
    isAlone: false,
  },
  {
    name: 'sidecar',
    command: 'npm run sim:sidecar -- --from $from --seeds $count',
    soak: 320,
    report: 110,
    isAlone: false,
  },
  {
    name: 'volume',
    command: `VOLUME_SEEDS=$from-$to node ${VOLUME_TEST}`,
    soak: 200,
    report: 200,
    isAlone: false,
  },
];

/** Returns the parts of the soak, in their order. */
export function soakParts(tests: readonly TestFile[], names: NamedPaths): ReleasePart[] {
  const seed = firstSeedOf(VERSION);
  return [
    ...storyParts(seed),
    ...SIMULATORS.map((one) => simulation(`seeds/${one.name}`, one, [`${seed + 1}`, one.soak])),
    piece('power', 'node test/power/run.ts --cuts 500'),
    piece('survivors', 'node test/survivors/run.ts --copies 300', { needs: [PACKAGES.build] }),
    ...sharingFirst(repeatedParts(tests, names)),
    ...longRunParts(seed),
    // One run cannot be divided, because it compares its own quarters.
    piece('ageing', 'npm run long-run -- --ageing --duration 100m'),
    ...reportParts(),
  ];
}

/**
 * Returns the first of a version's own seeds. So each release tries new ones, while a part that has
 * failed meets the same seeds again, on any machine.
 */
export function firstSeedOf(version: string): number {
  const numbers = version.split(/\D/, 3).map(Number);
  const ordinal = numbers.reduce((sum, number) => sum * 100 + number);
  return LOWEST_SEED + ordinal * SEEDS_PER_VERSION;
}

/** Gives each story one seed. The draws by weight reach only a few of the stories. */
function storyParts(seed: number): ReleasePart[] {
  return Array.from({ length: STORY_SHARDS }, (_, at) => {
    const shard = `${at + 1}/${STORY_SHARDS}`;
    const command = `echo '${SEEDS_MARK}${seed} for each story of the shard ${shard}'
npm run sim:cluster -- --seeds 1 --from ${seed} --shard ${shard}`;
    return piece(`seeds/stories/${at + 1}`, command, { isAlone: false });
  });
}

/** `from` is an expression for bash. */
function simulation(
  name: string,
  { command, isAlone }: Simulator,
  [from, count]: readonly [string, number],
): ReleasePart {
  const script = `from=${from}
count=${count}
to=$((from + count - 1))
echo "${SEEDS_MARK}$from to $to"
${command}`;
  const inputs = (path: string): boolean =>
    isCode(path) || (path === VOLUME_TEST && command.includes(path));
  return piece(name, script, { inputs, isAlone });
}

/** `npm test` ends a file that takes too long for a piece. */
function repeatedParts(tests: readonly TestFile[], names: NamedPaths): ReleasePart[] {
  // The tests of scripts have calls only as texts, and the report runs its file with `SOAK=1`.
  const paths = tests.map(({ path }) => path);
  const candidates = paths.filter((path) => !path.startsWith('scripts/') && path !== UNPINNED);
  return repeatingTests(candidates).map((path) => {
    const { command, needs, inputs, isAlone } = path.startsWith('test/services/')
      ? servicePart(path, names)
      : piece(path, `npm test -- --ci ${path}`, {
          inputs: inputsOfTests([path], names),
          isAlone: false,
        });
    const name = `repeated/${path.replace(/^test\/|\.test\.ts$/g, '')}`;
    return piece(name, `SOAK=1 ${command}`, { needs, inputs, isAlone });
  });
}

/** Each kind of application gets two hours, in two runs with different seeds. */
function longRunParts(firstSeed: number): ReleasePart[] {
  const needs = [INSTALL.go, INSTALL.tests];
  const run = (name: string, seed: number, flags: string): string =>
    `echo '${SEEDS_MARK}${seed}'
npm run long-run -- --seed ${seed} ${flags} --out build/long-run/${name}`;
  const broken = `${run('broken', LOWEST_SEED, '--duration 2m --broken')} && exit 1
grep '^FAILED: "Porcupine.* is not linearizable' build/long-run/broken/summary.txt`;
  const kinds = { volumes: '--duration 1h', drivers: '--duration 1h --drivers' };
  return [
    piece('long-run/broken', broken, { needs }),
    ...Object.entries(kinds).flatMap(([kind, flags]) =>
      [1, 2].map((n) =>
        piece(`long-run/${kind}/${n}`, run(`${kind}-${n}`, firstSeed + n, flags), { needs }),
      ),
    ),
  ];
}

/** These parts depend on the day on which they run, and so do not block a release. */
function reportParts(): ReleasePart[] {
  const applications = `bash .ci/services install-unpinned
SOAK=1 bash .ci/services npm test -- --ci ${UNPINNED}`;
  return [
    piece('report/applications', applications, {
      inputs: (path) => isCode(path) || path === UNPINNED,
      needs: [PACKAGES.build],
    }),
    ...SIMULATORS.map((one) =>
      simulation(`report/seeds/${one.name}`, one, ['$(date +%s)', one.report]),
    ),
  ];
}

function piece(
  name: string,
  command: string,
  options: Partial<Pick<ReleasePart, 'needs' | 'inputs' | 'isAlone'>> = {},
): ReleasePart {
  const usual = { needs: [INSTALL.tests], inputs: isCode, isAlone: true };
  return { name, stage: 'soak', command, ...usual, ...options };
}
