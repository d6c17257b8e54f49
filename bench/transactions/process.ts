/** A child process whose workers run transactions over the network. */
import { DqliteClient } from './dqlite-client.ts';
import { HranaClient } from './hrana-client.ts';
import {
  increment,
  runWorkers,
  type SqlClient,
  type TransactionJob,
  type TransactionReport,
  type TransactionResult,
} from './increment.ts';

process.on('message', (job) => void report(job as TransactionJob));
// Ctrl-C signals the whole process group. Ignore it, because the parent stops this process.
process.on('SIGINT', () => undefined);

async function report(job: TransactionJob): Promise<void> {
  const result = await run(job).catch((error: unknown) => ({ problem: String(error) }));
  process.send?.(result satisfies TransactionReport);
}

async function run({
  protocol,
  target,
  workers,
  measureMs,
}: TransactionJob): Promise<TransactionResult> {
  const open = (): Promise<SqlClient> =>
    protocol === 'hrana' ? HranaClient.open(target) : DqliteClient.open(target);
  const clients = await Promise.all(Array.from({ length: workers }, open));
  const work = clients.map((client, worker) => () => increment(client, worker));
  try {
    return await runWorkers(work, measureMs);
  } finally {
    for (const client of clients) client.close();
  }
}
