// Measures reads on rate-limited nodes, and compares them with the results in section 6 of Terrace
// and Freedman, "Object Storage on CRAQ", USENIX ATC 2009 ("the paper" below).

import { formatRate, formatTable } from '../../src/cli/bench/table.ts';
import { median, ratioText } from '../statistics.ts';
import { plot } from './plot.ts';
import { LENGTHS, MODES, type Part, roundRatios, type Run, type Sample, sum } from './run.ts';
import { itemAt } from './testbed.ts';

const PAPER_RATIOS = [2.91, 4.84, 6.75];
const WRITE_PERCENTS = [0, 5];
const MIX_PERCENTS = [0, 5, 20, 50];
const CHAIN_MODES = ['CRAQ', 'tail only'] as const;

/** The combinations of chain length and write percentage in the read throughput tables. */
export const ROWS: readonly Pick<Run, 'length' | 'writePercent'>[] = WRITE_PERCENTS.flatMap(
  (writePercent) => LENGTHS.map((length) => ({ length, writePercent })),
);

/** Measures read throughput on rate-limited nodes, for each chain length and read protocol. */
export const reads: Part = {
  runs: ROWS.flatMap((row) => MODES.map((mode) => ({ ...row, mode, isCapped: true }))),
  report(results) {
    const capped = (run: Partial<Run>): Sample => results.median({ ...run, isCapped: true });
    const ratios = (run: Partial<Run>): number[] => {
      const own = { ...run, isCapped: true };
      return roundRatios(results, [own, { ...own, mode: 'tail only' }], readRateOf);
    };
    const rates = formatTable(
      ['reads/s', ...MODES, 'CRAQ / tail only', 'paper'],
      ROWS.map((row, at) => [
        nameOf(row),
        ...MODES.map((mode) => formatReads(capped({ ...row, mode }))),
        ratioText(ratios(row)),
        String(PAPER_RATIOS[at] ?? '-'),
      ]),
    );
    const messages = formatTable(
      ['peer messages per read', ...MODES, 'CRAQ: version queries per read', 'CRAQ: dirty'],
      ROWS.map((row) => [
        nameOf(row),
        ...MODES.map((mode) => peerMessagesPerRead(capped({ ...row, mode })).toFixed(3)),
        capped(row).queriesPerRead.toFixed(3),
        percent(capped(row).dirtyShare),
      ]),
    );
    const panels = WRITE_PERCENTS.map((writePercent) => ({
      title: `Reads as a multiple of tail only, ${writePercent} % writes`,
      xLabel: 'nodes',
      xs: LENGTHS,
      series: [
        ...MODES.map((mode) => ({
          name: mode,
          values: LENGTHS.map((length) => Number(median(ratios({ length, mode, writePercent })))),
        })),
        ...(writePercent === 0 ? [{ name: 'CRAQ in the paper', values: PAPER_RATIOS }] : []),
      ],
    }));
    return { text: rates, details: messages, plot: plot(panels) };
  },
};

/**
 * Measures reads on three nodes, for several write percentages. A read is dirty if the node has an
 * uncommitted write and must ask the tail which version is committed. Other reads are clean.
 */
export const mix: Part = {
  runs: MIX_PERCENTS.flatMap((writePercent) => [
    { writePercent },
    ...CHAIN_MODES.map((mode) => ({ mode, writePercent, isCapped: true })),
  ]),
  report(results) {
    const rows = MIX_PERCENTS.map((writePercent) => ({
      name: `${writePercent} %`,
      craq: results.median({ writePercent, isCapped: true }),
      tail: results.median({ writePercent, isCapped: true, mode: 'tail only' }),
      uncapped: results.median({ writePercent }),
    }));
    const text = formatTable(
      [
        'writes',
        'CRAQ reads/s',
        'tail only',
        'dirty',
        'version queries per read',
        'uncapped: dirty',
        'dirty reads per version query',
      ],
      [
        ...rows.map(({ name, craq, tail, uncapped: { dirtyShare, queriesPerRead } }) => [
          name,
          formatReads(craq),
          formatReads(tail),
          percent(craq.dirtyShare),
          craq.queriesPerRead.toFixed(3),
          percent(dirtyShare),
          queriesPerRead === 0 ? '-' : (dirtyShare / queriesPerRead).toFixed(1),
        ]),
        ['paper, none', '59.9k', '20.6k', '0 %', '0', '-', '-'],
        ['paper, most', '39.9k', '20.4k', '62 %', '0.62', '-', '1.0'],
      ],
    );
    const share = (sample: Sample): number =>
      (100 * sample.reads.perSecond) / itemAt(rows, 0).craq.reads.perSecond;
    const ours = [
      { name: 'CRAQ', values: rows.map(({ craq }) => share(craq)) },
      { name: 'tail only', values: rows.map(({ tail }) => share(tail)) },
      {
        name: 'CRAQ, clean reads',
        values: rows.map(({ craq }) => share(craq) * (1 - craq.dirtyShare)),
      },
    ];
    const paper = [
      { name: 'CRAQ', values: [100, 66.6] },
      { name: 'tail only', values: [34.3, 34.1] },
      { name: 'CRAQ, clean reads', values: [100, 25.4] },
    ];
    return {
      text,
      plot: plot([
        {
          title: 'Reads, % of CRAQ without writes',
          xLabel: 'writes, % of requests',
          xs: MIX_PERCENTS,
          series: ours,
        },
        {
          title: 'The same in the paper (end points only)',
          xLabel: 'writes per second',
          xs: [0, 250],
          series: paper,
        },
      ]),
    };
  },
};

/** Returns the label of a table row. */
export function nameOf({ length, writePercent }: (typeof ROWS)[number]): string {
  return `${length} nodes, ${writePercent} % writes`;
}

/** Formats a fraction as a percentage. */
export function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}

function readRateOf({ reads }: Sample): number {
  return reads.perSecond;
}

function formatReads(sample: Sample): string {
  return formatRate(sample.reads.perSecond) + (sample.isDisturbed ? ' †' : '');
}

function peerMessagesPerRead({ nodes }: Sample): number {
  return (
    sum(nodes, ({ messages }) => messages.log + messages.control) /
    sum(nodes, ({ messages }) => messages.read)
  );
}
