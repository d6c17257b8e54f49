import assert from 'node:assert/strict';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';

import { messageOf } from '../../src/base/pure/errors.ts';
import { drawCuts, type PowerCut } from './cuts.ts';
import { type FileSystemName, PowerMachine } from './machine.ts';
import type { PowerStory } from './stories.ts';

/** What a machine had after a cut. */
export interface CutOutcome {
  readonly cut: PowerCut;
  /** `lost`: the application has found the wrong step. `failed`: it found damage, or never ran. */
  readonly kind: 'whole' | 'lost' | 'failed';
  readonly details: string;
}

/**
 * Plays a story, and starts the machine from `count` of its cuts. The last of several is after the
 * story's end. A story with too few cuts is played again.
 */
export async function* tryCuts(
  story: PowerStory,
  fileSystem: FileSystemName,
  count: number,
): AsyncGenerator<CutOutcome> {
  for (let left = count; left > 0;) {
    using root = mkdtempDisposableSync(`${tmpdir()}/quorlite-power-`);
    await using machine = new PowerMachine(root.path, fileSystem);
    await story.play(machine);
    const end = await machine.cutNow();
    const cuts = machine.cuts.slice(0, -1);
    assert.ok(cuts.length > 0, 'The story has recorded no cut');
    for (const cut of [...drawCuts(cuts, Math.max(1, left - 1)), end].slice(0, left)) {
      yield await tryCut(machine, story, cut);
      left--;
    }
  }
}

async function tryCut(
  machine: PowerMachine,
  story: PowerStory,
  cut: PowerCut,
): Promise<CutOutcome> {
  const { event, file, reportBefore } = cut;
  const where = `At the ${event} of ${file}, after step ${acknowledgedIn(reportBefore)}`;
  await machine.bootFrom(cut);
  if (event === 'deletion') assert.ok(!existsSync(file), `${where}: the disk still has the file`);
  try {
    await machine.runUntil('idle', story.restart(cut));
  } catch (error) {
    return { cut, kind: 'failed', details: `${where}: ${messageOf(error)}` };
  }
  const found = Number(/^found (\d+)/m.exec(machine.report)?.[1]);
  const { allows = hasAcknowledged } = story;
  return { cut, kind: allows(found, cut) ? 'whole' : 'lost', details: `${where}: found ${found}` };
}

function hasAcknowledged(found: number, { reportBefore, reportAfter }: PowerCut): boolean {
  return found >= acknowledgedIn(reportBefore) && found <= acknowledgedIn(reportAfter) + 1;
}

/** A step that the application has found after a restart counts too. */
function acknowledgedIn(report: string): number {
  const lines = [...report.matchAll(/^(?:acknowledged|found) (\d+)\n/gm)];
  return Math.max(0, ...lines.map(([, step]) => Number(step)));
}
