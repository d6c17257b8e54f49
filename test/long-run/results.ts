/** The files that a run writes to `--out`. */
export const RESULTS = {
  report: 'report.html',
  summary: 'summary.txt',
  samples: 'samples.jsonl',
  log: 'nodes.log',
  /** The faults, and each operation that failed. */
  events: 'events.log',
  history: 'registers.jsonl',
  /** Porcupine's picture of the first register that is not linearizable. */
  picture: 'porcupine.html',
} as const;
