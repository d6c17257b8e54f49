/** Recovers a copy of the survivor, starts it, and reads it. */

import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { messageOf } from '../../src/base/pure/errors.ts';
import type { Ended } from '../cluster/program.ts';
import { run } from '../fault/isolated.ts';
import { leaveFree, mountSmallDisk, type TrialClusterOptions } from './cluster.ts';
import type { SurvivorCopy } from './copier.ts';
import { TrialNode } from './node.ts';

/** What the command plans for a volume or a database. */
export interface PrintedPlanEntry {
  readonly kind: 'volume' | 'database';
  readonly name: string;
  readonly outcome:
    | 'continues'
    | 'goes back'
    | 'from archive'
    | 'dropped'
    | 'empty'
    | 'left out'
    | 'unproven'
    | 'undecided';
  readonly time: string | null;
}

/** The output of `recover --json`. Release 0.7 has no plan. */
export interface PrintedRecovery {
  readonly databases: readonly { readonly name: string | null; readonly time: string | null }[];
  readonly plan?: readonly PrintedPlanEntry[];
}

/** A volume of a recovered node. */
export type RecoveredVolume =
  | { readonly kind: 'read'; readonly state: string }
  | { readonly kind: 'unreadable'; readonly reason: string }
  | { readonly kind: 'unfinished' };

/** A copy that serves. */
export interface StartedCopy {
  readonly kind: 'started';
  readonly printed: PrintedRecovery;
  readonly volumes: Readonly<Record<string, RecoveredVolume>>;
  readonly losses: readonly string[];
}

/** How far a copy has come. */
export type RecoveredCopy =
  | StartedCopy
  | { readonly kind: 'refused' | 'never starts' | 'differs from plan'; readonly reason: string };

/** What has happened to a copy. */
export interface CopyRecovery {
  readonly result: RecoveredCopy;
  /** Whether the command has asked for a choice between the node and the archive. */
  readonly hasAsked: boolean;
  /** Whether a dry run has printed a plan, and so was checked. */
  readonly hasDryRun: boolean;
}

/** How to recover a copy. */
export type CopyRecoveryOptions = Pick<TrialClusterOptions, 'cli' | 'row'> & {
  readonly triesDryRun: boolean;
};

const COMMAND_MS_MAX = 120_000;

/** Works on a duplicate, so that `copy` stays as it is. The copy's cluster must have ended. */
export async function recoverCopy(
  copy: SurvivorCopy,
  { cli, row, triesDryRun }: CopyRecoveryOptions,
): Promise<CopyRecovery> {
  await using stack = new AsyncDisposableStack();
  const home = stack.use(fs.mkdtempDisposableSync(join(tmpdir(), 'recovered-'))).path;
  const node = new TrialNode({ cli, home, id: 'n3' });
  if (copy.freeMib !== null) {
    mountSmallDisk(node.data);
    stack.defer(() => void run('umount', '--lazy', node.data));
  }
  stack.use(node);
  run('cp', '-a', `${copy.folder}/.`, home);
  if (copy.freeMib !== null) leaveFree(node.data, copy.freeMib);
  const archive = row.hasArchive ? ['--archive', `file://${home}/archive`] : [];

  const dryRun = triesDryRun ? await runDry(node, archive) : null;
  const flags = [...archive, '--yes'];
  let ended = await runRecover(node, flags);
  const hasAsked = row.hasArchive && ended.code !== 0 && ended.stderr.includes('--prefer');
  if (hasAsked) ended = await runRecover(node, [...flags, '--prefer', 'archive']);
  const finish = (result: RecoveredCopy): CopyRecovery => ({
    result,
    hasAsked,
    hasDryRun: dryRun !== null,
  });
  if (dryRun !== null && dryRun.changed.length > 0)
    return finish({
      kind: 'differs from plan',
      reason: `--dry-run changed ${dryRun.changed.join()}`,
    });
  if (ended.code !== 0) return finish({ kind: 'refused', reason: ended.stderr.trim() });
  const printed = JSON.parse(ended.stdout) as PrintedRecovery;
  if (dryRun !== null && !hasAsked && !isDeepStrictEqual(dryRun.plan, printed.plan))
    return finish({ kind: 'differs from plan', reason: '--dry-run printed another plan' });

  node.start('serve', [...row.flags, ...archive]);
  const failure = await node.insist('/readyz').then(() => null, messageOf);
  if (failure !== null) return finish({ kind: 'never starts', reason: failure });
  // A download needs temporary files.
  if (copy.freeMib !== null) leaveFree(node.data, null);
  return finish(
    await read(node, printed).catch((error: unknown) => ({
      kind: 'never starts',
      reason: node.failure(messageOf(error)).message,
    })),
  );
}

async function runRecover(node: TrialNode, flags: readonly string[]): Promise<Ended> {
  await using program = node.launch(['recover', '--data', node.data, '--json', ...flags]);
  using _limit = setTimeout(() => program.signal('SIGKILL'), COMMAND_MS_MAX);
  return await program.ended();
}

/** Returns null for a release without plans, whose dry run promises less. */
async function runDry(
  node: TrialNode,
  flags: readonly string[],
): Promise<{ plan: unknown; changed: string[] } | null> {
  const before = contentsOf(node.place.home);
  const { code, stdout, stderr } = await runRecover(node, [...flags, '--dry-run']);
  const { plan } = code === 0 ? (JSON.parse(stdout) as PrintedRecovery) : { plan: stderr };
  if (plan === undefined) return null;
  return { plan, changed: [...before.symmetricDifference(contentsOf(node.place.home))] };
}

function contentsOf(folder: string): Set<string> {
  const entries = fs.readdirSync(folder, { recursive: true, withFileTypes: true });
  return new Set(
    entries.map((entry) => {
      const path = join(entry.parentPath, entry.name);
      // The lock has the id of the last process that has held it.
      if (!entry.isFile() || entry.name === 'lock') return path;
      return `${path} (${createHash('sha1').update(fs.readFileSync(path)).digest('hex')})`;
    }),
  );
}

async function read(node: TrialNode, printed: PrintedRecovery): Promise<StartedCopy> {
  const listed = await node.json<{ volumes: { volume: string; state: string }[] }>('/volumes');
  const volumes: Record<string, RecoveredVolume> = {};
  for (const { volume, state } of listed.volumes)
    volumes[volume] = state === 'unfinished' ? { kind: state } : await readVolume(node, volume);
  const status = await node.json<{ recovery_losses?: string[] }>('/status');
  return { kind: 'started', printed, volumes, losses: status.recovery_losses ?? [] };
}

async function readVolume(node: TrialNode, volume: string): Promise<RecoveredVolume> {
  try {
    return { kind: 'read', state: await node.stateOf(volume) };
  } catch (error) {
    return { kind: 'unreadable', reason: messageOf(error) };
  }
}
