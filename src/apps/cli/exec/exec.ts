import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

import { environmentWith } from '../../run/instance/command.ts';
import { entering } from '../../run/instance/entrance.ts';
import { Job } from '../../run/jobs/job.ts';
import type { JobAccess, JobEntrance } from '../../run/jobs/protocol.ts';
import { enterNamespacesOf } from '../../run/volume/mount-setup.ts';
import { isMounted } from '../../run/volume/mounts.ts';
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
      const { access, entrance = entranceOfOldNode(access) } = greeting;
      return await follow(start(access, entrance, words), node);
    }
    await setTimeout(RETRY_MS);
  } while (performance.now() < deadline);
  throw refusal('no node runs the application. See quorlite app status, or give a longer --wait');
}

function entranceOfOldNode(access: JobAccess): JobEntrance {
  const namespaces =
    access.kind === 'private'
      ? enterNamespacesOf(access.pid, { isPrivate: true, hasOwnUts: false })
      : [];
  return { mark: null, namespaces };
}

/** A job on volumes enters its working directory anew, because a mount may cover that. */
function start(access: JobAccess, entrance: JobEntrance, given: readonly string[]): Job {
  const directory = access.kind === 'drivers' ? null : process.cwd();
  const words = entering({ ...entrance, directory }, given, { awaitsKeeper: false });
  if (access.kind === 'drivers') {
    if (!existsSync(access.socket))
      throw refusal(`${access.socket} is not visible here. Give the node a TMPDIR that is`);
    const environment = environmentWith(access.variables);
    return new Job({ words, environment });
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
  return new Job({ words, environment: process.env });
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
