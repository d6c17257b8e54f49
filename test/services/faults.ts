import { repetitions } from '../soak.ts';

/** Returns the first fault of each kind, or all faults in the soak. Their order stays. */
export function faultsToRun<Fault extends string>(all: readonly Fault[]): Fault[] {
  const timesMax = repetitions({ usual: 1, soak: Infinity });
  return all.filter(
    (fault, at) => all.slice(0, at).filter((one) => one === fault).length < timesMax,
  );
}
