import type { Options } from './options.ts';
import { mediansOf, ratioOf, type Stage } from './report.ts';
import type { Outcome } from './run.ts';

/** Serializes all samples of a run as JSON, for plotting or comparison. */
export function toDocument(options: Options, outcome: Outcome): string {
  const { machine, stages, plain, library, transactions, failovers, wrong } = outcome;
  const document = {
    madeAt: new Date().toISOString(),
    command: ['npm', 'run', 'bench', '--', ...process.argv.slice(2)].join(' '),
    machine,
    timing: options.timing,
    stages: stages.map(stageDocument),
    plain,
    memory: outcome.memory,
    costs: outcome.costs,
    scan: outcome.scan,
    library,
    transactions,
    files: outcome.files,
    sidecar: outcome.sidecar,
    failovers: Object.fromEntries(failovers),
    wrong,
  };
  return `${JSON.stringify(document, null, 2)}\n`;
}

function stageDocument({ ours, rivals, condition, rows }: Stage): object {
  return {
    condition,
    ours,
    rivals,
    rows: rows.map((row) => ({
      name: row.workload.name,
      ratios: Object.fromEntries(rivals.map((name) => [name, ratioOf(row, ours, name)])),
      medians: Object.fromEntries([ours, ...rivals].map((name) => [name, mediansOf(row, name)])),
      samples: row.samples,
    })),
  };
}
