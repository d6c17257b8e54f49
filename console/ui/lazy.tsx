import type { FunctionComponent } from 'preact';

import { Await } from './parts.tsx';
import { useLoad } from './use-load.ts';

/** Returns a component whose code is downloaded when it is first shown. */
export function lazy<P extends object>(
  load: () => Promise<FunctionComponent<P>>,
): FunctionComponent<P> {
  return function Lazy(props) {
    return <Await loaded={useLoad(load)}>{(View) => <View {...props} />}</Await>;
  };
}
