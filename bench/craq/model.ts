import { formatRate, formatTable } from '../../src/cli/bench/table.ts';
import { ratioText } from '../statistics.ts';
import { nameOf, percent, ROWS } from './capped.ts';
import type { Messages } from './node-process.ts';
import { MODES, type Part, type Results, roundRatios, type Sample, sum } from './run.ts';

const KINDS = ['read', 'write', 'log', 'control'] as const;

/** Measures reads without a rate limit, and predicts the throughput with one CPU per node. */
export const uncapped: Part = {
  runs: [{ writePercent: 100 }, ...ROWS.flatMap((row) => MODES.map((mode) => ({ ...row, mode })))],
  report(results) {
    const costs = calibrate(results);
    const rows = ROWS.map((row) => ({
      row,
      name: nameOf(row),
      samples: MODES.map((mode) => results.median({ ...row, mode })),
    }));
    const measured = formatTable(
      ['reads/s (processors used)', ...MODES],
      rows.map(({ name, samples }) => [
        name,
        ...samples.map(
          ({ reads, nodes, seconds }) =>
            `${formatRate(reads.perSecond)} (${(cpuOf(nodes) / seconds / 1e6).toFixed(1)})`,
        ),
      ]),
    );
    const predicted = formatTable(
      ['model, reads/s', ...MODES, 'CRAQ / tail only', 'CPU explained'],
      rows.map(({ row, name, samples }) => {
        const rateOf = ({ nodes }: Sample): number => predictReads(nodes, costs);
        const rates = samples.map(rateOf);
        const all = samples.flatMap(({ nodes }) => nodes);
        const explained = sum(all, ({ messages }) => costOf(messages, costs)) / cpuOf(all);
        return [
          name,
          ...rates.map(formatRate),
          ratioText(roundRatios(results, [row, { ...row, mode: 'tail only' }], rateOf)),
          percent(explained),
        ];
      }),
    );
    const prices = KINDS.map((kind) => `${kind} ${costs[kind].toFixed(0)} µs`).join(', ');
    return { text: `${measured}\n\nCPU time per message: ${prices}.\n\n${predicted}` };
  },
};

/**
 * Predicts the cluster's maximum reads per second if each node has one CPU and reads are spread
 * evenly. The maximum is reached when the busiest node's CPU is fully used.
 */
export function predictReads(
  nodes: readonly Pick<Sample['nodes'][number], 'messages' | 'isReader'>[],
  costs: Messages,
): number {
  const reads = sum(nodes, ({ messages }) => messages.read);
  const each = reads / nodes.filter(({ isReader }) => isReader).length;
  const times = nodes.map(({ messages, isReader }) =>
    costOf({ ...messages, read: isReader ? each : 0 }, costs),
  );
  return (1e6 * reads) / Math.max(...times);
}

/**
 * Estimates the CPU time per message, in microseconds, for one message kind after another. For each
 * kind, it takes the CPU time of nodes that handle mainly that kind. It subtracts the time spent on
 * the kinds already estimated, and divides the rest by the number of messages.
 */
function calibrate(results: Results): Messages {
  const costs = { read: 0, write: 0, log: 0, control: 0 };
  const solve = (kind: keyof Messages, nodes: Sample['nodes']): void => {
    const rest = cpuOf(nodes) - sum(nodes, ({ messages }) => costOf(messages, costs));
    costs[kind] = Math.max(0, rest) / sum(nodes, ({ messages }) => messages[kind]);
  };
  solve('control', results.median({ mode: 'Raft, leader' }).nodes.slice(1));
  solve('read', results.median({}).nodes);
  solve('log', results.median({ mode: 'tail only', writePercent: 5 }).nodes.slice(1, 2));
  solve('write', results.median({ writePercent: 100 }).nodes.slice(0, 1));
  return costs;
}

function costOf(messages: Messages, costs: Messages): number {
  return sum(KINDS, (kind) => messages[kind] * costs[kind]);
}

function cpuOf(nodes: Sample['nodes']): number {
  return sum(nodes, ({ cpuMicroseconds }) => cpuMicroseconds);
}
