/**
 * The load generator. It is a separate process so that its event loop does nothing else. It
 * receives one job at a time from its parent over IPC, and exits when the parent does.
 */
import { runClosedLoop } from './closed-loop.ts';
import type { LoadJob, LoadReport } from './job.ts';

process.on('message', (job) => void report(job as LoadJob));
// Ctrl-C signals the whole process group. Ignore it, because the parent stops this process.
process.on('SIGINT', () => undefined);

async function report(job: LoadJob): Promise<void> {
  const result = await runClosedLoop(job).then(
    (done): LoadReport => ({ kind: 'done', result: done }),
    (error: unknown): LoadReport => ({ kind: 'failed', message: String(error) }),
  );
  process.send?.(result);
}
