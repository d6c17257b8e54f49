import { formatMs, formatRate, formatTable } from '../../src/cli/bench/table.ts';
import { percent } from './capped.ts';
import { plot } from './plot.ts';
import { LENGTHS, type Part, type Run } from './run.ts';

const COLUMNS = LENGTHS.map((length) => `${length} nodes`);
const RAFT = { mode: 'Raft, leader' } as const;
const ONE_WRITE = { clients: 'one', writePercent: 100 } as const;

const WRITES = [
  { title: 'Writes/s, 50 clients', run: { writePercent: 100 }, paper: [5514, 4999, 4538] },
  {
    title: 'Test-and-set/s, one client',
    run: { writePercent: 100, clients: 'test-and-set' },
    paper: [776, 427, 308],
  },
] as const;

const LATENCIES: readonly (readonly [name: string, run: Partial<Run>, paper: string])[] = [
  ['clean read', { clients: 'one' }, '0.49'],
  ['read beside 8 writers', { clients: 'dirty' }, '0.98 if dirty'],
  ['read, 50 clients per node', {}, '1.49'],
  ['read, Raft leader', { ...RAFT, clients: 'one' }, '-'],
  ['write', ONE_WRITE, '2.05; 6 nodes: 4.51'],
  ['write, sync + 1 ms', { ...ONE_WRITE, syncDelayMs: 1 }, '-'],
  ['write, sync + 5 ms', { ...ONE_WRITE, syncDelayMs: 5 }, '-'],
  ['write, Raft', { ...ONE_WRITE, ...RAFT }, '-'],
];

/** Measures write and test-and-set throughput by chain length, without a rate limit. */
export const writes: Part = {
  runs: WRITES.flatMap(({ run }) => [...byLength(run), ...byLength({ ...run, ...RAFT })]),
  report(results) {
    const rates = (run: Partial<Run>): readonly number[] =>
      byLength(run).map((one) => results.median(one).writes.perSecond);
    const panels = WRITES.map(({ title, run, paper }) => ({
      title,
      xLabel: 'nodes',
      xs: LENGTHS,
      series: [
        { name: 'chain', values: rates(run) },
        { name: 'Raft', values: rates({ ...run, ...RAFT }) },
        { name: 'paper', values: paper },
      ],
    }));
    const rows = panels.flatMap(({ title, series }) =>
      series.map(({ name, values }) => [`${title}: ${name}`, ...values.map(formatRate)]),
    );
    return { text: formatTable(['', ...COLUMNS], rows), plot: plot(panels) };
  },
};

/** Measures latency by chain length, without a rate limit. */
export const latency: Part = {
  runs: LATENCIES.flatMap(([, run]) => byLength(run)),
  report(results) {
    const cell = (run: Partial<Run>): string => {
      const sample = results.median(run);
      const { p50Ms, p99Ms } = run.writePercent === 100 ? sample.writes : sample.reads;
      const dirty = run.clients === 'dirty' ? `, ${percent(sample.dirtyShare)} dirty` : '';
      return `${formatMs(p50Ms)} (${formatMs(p99Ms)})${dirty}`;
    };
    const rows = LATENCIES.map(([name, run, paper]) => [name, ...byLength(run).map(cell), paper]);
    return { text: formatTable(['ms, median (p99)', ...COLUMNS, 'paper'], rows) };
  },
};

function byLength(run: Partial<Run>): readonly Partial<Run>[] {
  return LENGTHS.map((length) => ({ ...run, length }));
}
