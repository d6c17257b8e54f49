// npm run build && node bench/volume/files.ts [--rows upload,big] [--against COMMIT]
// Measures files on a volume of three nodes, beside a local folder, the floor and GlusterFS. It
// needs root. docs/internals/benchmarking.md describes the rows and the options.

import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { RATIO_ROUNDS } from '../statistics.ts';
import { Network } from '../systems/network.ts';
import { FileClients, type FileStorage } from './files/clients.ts';
import { startGluster } from './files/gluster.ts';
import { chosenFrom, positiveIn } from './files/options.ts';
import { figureText, resultLines, type RoundResult } from './files/results.ts';
import { FILE_ROWS, type FileRow, type RowSizes } from './files/rows.ts';
import { localFolderIn, startFileFloor, startVolume } from './files/systems.ts';
import { isolate } from './processes.ts';
import { inTurn } from './rounds.ts';

const OTHERS = { local: localFolderIn, floor: startFileFloor, gluster: startGluster };
const SYSTEMS = [...Object.keys(OTHERS), 'volume'];
const ROUND_TRIP_MS = 5;

/** These rows begin with round 0, which warms the code and is not counted. */
const WARMED = /^(?:commit|small|upload)/;

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: Object.keys(FILE_ROWS).join() },
    systems: { type: 'string', default: SYSTEMS.join() },
    against: { type: 'string' },
    rounds: { type: 'string', default: String(RATIO_ROUNDS) },
    'space-rounds': { type: 'string', default: '1' },
    seconds: { type: 'string', default: '2' },
    'big-mib': { type: 'string', default: '477' },
    'space-mib': { type: 'string', default: '952' },
    'missed-mib': { type: 'string', default: '64' },
    files: { type: 'string', default: '200' },
    patience: { type: 'string', default: '90' },
  },
});
const positive = positiveIn(values);
const rounds = { timed: positive('rounds'), space: positive('space-rounds') };
const sizes: RowSizes = {
  ms: 1000 * positive('seconds'),
  bigMib: Math.ceil(positive('big-mib')),
  spaceMib: positive('space-mib'),
  missedMib: positive('missed-mib'),
  files: Math.ceil(positive('files')),
  patienceMs: 1000 * positive('patience'),
};
const wantedRows = chosenFrom(Object.keys(FILE_ROWS), values.rows);
const wantedSystems = chosenFrom(SYSTEMS, values.systems);
const roots = new Map<string, string>();
if (values.against !== undefined) roots.set(values.against, await checkout(values.against));
if (wantedSystems.includes('volume')) roots.set('volume', ROOT);
isolate();

const results: RoundResult[] = [];
try {
  await measureStage('speed', rounds.timed);
  await measureStage('delay', rounds.timed);
  // These rows need empty disks in each round.
  for (let round = 0; round < rounds.space; round++) await measureStage('space', 1);
} finally {
  console.log(resultLines(results).join('\n'));
}

async function measureStage(stage: FileRow['stage'], roundCount: number): Promise<void> {
  const rows = Object.entries(FILE_ROWS).filter(
    ([name, row]) => row.stage === stage && wantedRows.includes(name),
  );
  if (rows.length === 0) return;
  await using stack = new AsyncDisposableStack();
  const systems = await startSystems(
    stack,
    rows.map(([, row]) => row),
  );
  const clients = new FileClients(stack, 4);
  for (const [row, { beside, measure }] of rows) {
    const own = [...systems].filter(([name]) => roots.has(name) || beside.includes(name));
    for (let round = WARMED.test(row) ? 0 : 1; round <= roundCount; round++)
      for (const [name, system] of inTurn(own, round)) {
        const figures = await measure({ ...sizes, system, clients, round });
        record({ row, system: name, round, figures });
      }
  }
}

async function startSystems(
  stack: AsyncDisposableStack,
  rows: readonly FileRow[],
): Promise<Map<string, FileStorage>> {
  const systems = new Map<string, FileStorage>();
  const network = rows[0]?.stage === 'delay' ? stack.use(new Network(ROUND_TRIP_MS)) : null;
  if (network !== null)
    console.error(`Round trip between nodes: ${figureText(await network.measureRoundTripMs())} ms`);
  for (const [name, start] of Object.entries(OTHERS))
    if (wantedSystems.includes(name) && rows.some(({ beside }) => beside.includes(name)))
      systems.set(name, await start(stack));
  for (const [name, root] of roots)
    systems.set(name, await startVolume(stack, { root, network, flags: [] }));
  return systems;
}

function record(result: RoundResult): void {
  const { row, system, round, figures } = result;
  if (round === 0) return;
  const texts = Object.entries(figures).map(([unit, value]) => `${figureText(value)} ${unit}`);
  console.error(`${row}, ${system}: ${texts.join(', ')}`);
  results.push(result);
}
