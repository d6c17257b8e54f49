import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

import { environmentWith } from '../../run/command.ts';
import { Job } from '../../run/jobs/job.ts';
import type { JobAccess } from '../../run/jobs/protocol.ts';
import { enterNamespacesOf, isMounted } from '../../run/volume/mounts.ts';
import { refusal } from '../run-command/supervised.ts';
import type { ExecOptions } from './command.ts';
import { NodeLink } from './node-link.ts';

/** The exit code of a job that has lost its data before its end (EX_TEMPFAIL in sysexits.h). */
const INTERRUPTED = 75;

const RETRY_MS = 100;

/** `quorlite exec`: resolves with the command's exit code once a majority has its changes. */
export async function exec(options: ExecOptions, words: readonly string[]): Promise<number> {
  const deadline = performance.now() + options.wait;
  do {
    using node = await NodeLink.open(options.data);
    const greeting = await node.greeting();
    if (greeting.kind === 'standby') {
      if (options.ifActive) return 0;
      throw refusal(`this node is a standby. Run it on the active node, ${greeting.active}`);
    }
    if (greeting.kind === 'active') {
      if (options.ifActive && greeting.runsEverywhere)
        throw refusal('with --active all, every node would run it. Leave out --if-active');
      return await follow(start(greeting.access, words), node);
    }
    await setTimeout(RETRY_MS);
  } while (performance.now() < deadline);
  throw refusal('no node runs the application. See quorlite app status, or give a longer --wait');
}

/** `env` looks for the program, and enters the working directory anew, which a mount may cover. */
function start(access: JobAccess, words: readonly string[]): Job {
  if (access.kind === 'drivers') {
    if (!existsSync(access.socket))
      throw refusal(`${access.socket} is not visible here. Give the node a TMPDIR that is`);
    const environment = environmentWith(access.variables);
    return new Job({ words: ['/usr/bin/env', '--', ...words], environment });
  }
  for (const path of access.kind === 'machine' ? access.paths : [])
    if (!isMounted(path))
      throw refusal(`${path} is not mounted here. Run it in the node's container or namespace`);
  if (access.kind === 'private' && access.uid !== process.getuid?.())
    throw refusal(
      `only the node's user sees its volumes. Run it as the user ${access.uid}: ` +
        `runuser -u "$(id -nu ${access.uid})" -- quorlite exec …`,
    );
  if (!existsSync(`${process.cwd()}/.`))
    throw refusal(`this user cannot enter ${process.cwd()}. Change to another directory first`);
  const enter = access.kind === 'private' ? enterNamespacesOf(access.pid) : [];
  const inside = ['/usr/bin/env', '-C', process.cwd(), '--', ...words];
  return new Job({ words: [...enter, ...inside], environment: process.env });
}

async function follow(job: Job, node: NodeLink): Promise<number> {
  const coming = node.verdict();
  const first = await Promise.race([job.exited, coming]);
  if (typeof first === 'number') node.finish();
  const verdict = await coming;
  if (verdict.kind === 'durable') return await job.exited;
  if (first === verdict) await job.stop(verdict.graceMs);
  console.error(
    'quorlite: The command was interrupted, because the application has moved or restarted. ' +
      'Check what it has done, and run it again',
  );
  return INTERRUPTED;
}
