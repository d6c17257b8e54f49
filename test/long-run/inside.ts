/** The process that `run.ts` starts in the namespaces, with a directory and the options in JSON. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';

import { LongRun } from './long-run.ts';
import type { LongRunOptions } from './options.ts';
import { renderReport } from './report.ts';
import { RESULTS } from './results.ts';
import { summarize } from './summary.ts';
import { Testbed } from './testbed.ts';

const [directory, json] = process.argv.slice(2) as [string, string];
const options = JSON.parse(json) as LongRunOptions;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
// The run must finish its report even if its terminal is gone.
process.stdout.on('error', () => undefined);

print(`Starting ${options.nodes} nodes. The seed is ${options.seed}.`);
const testbed = new Testbed(directory, options);
const longRun = new LongRun({ options, directory, testbed, print });
process.stdin.on('end', () => longRun.abort('the run was interrupted')).resume();
const record = await longRun.run();
process.stdin.destroy();

const summary = summarize(record);
const report = path.join(options.out, RESULTS.report);
writeFileSync(path.join(options.out, RESULTS.summary), `${summary}\n`);
writeFileSync(report, renderReport(record, summary));
print(`\n${summary}\n\nThe report is ${report}`);
await testbed[Symbol.asyncDispose]();
process.exitCode = record.findings.failures().length === 0 ? 0 : 1;
