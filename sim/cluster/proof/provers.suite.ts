import { after } from 'node:test';

import { measureCapacity } from '../../../scripts/testing/schedule.ts';
import { Prover } from './prover.ts';

/** Returns a prover for each core. They end with the test file. */
export function startProvers(source: 'plain' | 'switches'): readonly Prover[] {
  const provers = Array.from({ length: measureCapacity().cores }, () => new Prover(source));
  after(() => {
    for (const prover of provers) prover[Symbol.dispose]();
  });
  return provers;
}
