import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';

import { must } from '../../src/base/pure/assert.ts';

/** A disk as a power failure would have left it. */
export interface PowerCut {
  readonly image: string;
  /** The cut is just before a `sync` of `file`, or just after its `deletion`. */
  readonly event: string;
  readonly file: string;
  /** What had certainly been reported at the time of the cut. */
  readonly reportBefore: string;
  /** What may have been reported. */
  readonly reportAfter: string;
}

type ListedCut = [image: string, event: string, file: string, before: string, after: string];

/** Reads the list that `cuts.c` has written. */
export function readCuts(list: string, report: string): PowerCut[] {
  const lines = readFileSync(list, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => {
    const [image, event, file, before, after] = line.split('\t') as ListedCut;
    const reportBefore = report.slice(0, Number(before));
    const reportAfter = report.slice(0, Number(after));
    return { image, event, file, reportBefore, reportAfter };
  });
}

/**
 * Draws up to `count` different cuts. Every third is at a deletion, while there are any. The others
 * are drawn in turn from all cuts, and by their kind of file, which favors files with few syncs.
 */
export function drawCuts(cuts: readonly PowerCut[], count: number): PowerCut[] {
  const drawn: PowerCut[] = [];
  while (drawn.length < Math.min(count, cuts.length)) {
    const left = cuts.filter((cut) => !drawn.includes(cut));
    const deletions = left.filter(({ event }) => event === 'deletion');
    if (drawn.length % 3 === 0 && deletions.length > 0) drawn.push(anyOf(deletions));
    else if (drawn.length % 2 === 0) drawn.push(anyOf(left));
    else drawn.push(anyOf(anyOf([...Map.groupBy(left, kindOf).values()])));
  }
  return drawn;
}

function kindOf({ file }: PowerCut): string {
  return file.replaceAll(/\b[\da-f]+\b|\d/g, '');
}

function anyOf<T>(items: readonly T[]): T {
  return must(items[randomInt(items.length)], () => 'There is nothing to draw');
}
