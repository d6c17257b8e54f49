import { must } from '../../base/pure/assert.ts';
import type { Problem } from '../../base/pure/problems/problem.ts';
import type { Exposition, Sample } from './exposition.ts';

/** Counts the problems by kind and level. Subjects are no labels, because users choose them. */
export function writeProblemMetrics(out: Exposition, problems: readonly Problem[]): void {
  const groups = Map.groupBy(problems, ({ kind, level }) => `${kind} ${level}`);
  const samples = [...groups.values()].map((all): Sample => {
    const { kind, level } = must(all[0], () => 'a group is empty');
    return [{ kind, level }, all.length];
  });
  out.write('quorlite_problems', samples);
}
