// application.ts STEPS FOLDER [EXCLUDED]: checks the ledgers in these folders, does further steps,
// and then waits. It reports to a file that is not on the disk under test.

import { appendFileSync, writeFileSync } from 'node:fs';

import { Ledger } from './ledger.ts';

const [steps, folder, excluded] = process.argv.slice(2) as [string, string, string?];

try {
  const ledgers = [new Ledger(folder, 'replicated')];
  if (excluded !== undefined) ledgers.push(new Ledger(excluded, 'local'));
  for (const ledger of ledgers) ledger.check();
  const found = Math.min(...ledgers.map(({ finished }) => finished));
  const last = found + Number(steps);
  report(`found ${found}`);
  for (let step = found + 1; step <= last; step++) {
    for (const ledger of ledgers) if (ledger.finished < step) ledger.advance();
    report(`acknowledged ${step}`);
  }
  writeFileSync(`${folder}/idle-after-${last}`, '');
  report('idle');
  // The timer keeps the databases open.
  setInterval(() => ledgers, 60_000);
} catch (error) {
  report(`failed: ${String(error)}`);
}

function report(line: string): void {
  appendFileSync(`${process.env['POWER_IMAGES']}/report`, `${line}\n`);
}
