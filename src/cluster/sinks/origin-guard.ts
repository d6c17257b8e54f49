import type { Origin } from '../local/registry.ts';
import type { OpenTarget } from '../targets/target.ts';

/** Wraps `open`, so that a cluster made of a clone refuses its original's `--cdc-config`. */
export function sparingOrigin(open: OpenTarget, origin: () => Promise<Origin>): OpenTarget {
  return async (sink, place) => {
    if (sink.fromCommandLine && (await origin()).sinks.includes(sink.url)) {
      throw new Error(
        'The endpoint of --cdc-config belongs to the cluster from which this one was separated. ' +
          'Give this cluster an endpoint of its own',
      );
    }
    return open(sink, place);
  };
}
