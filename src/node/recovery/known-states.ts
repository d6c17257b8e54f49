/** Decides whether a survivor has passed through a state of a group. */

import type { GroupId } from '../../base/pure/ids.ts';
import type { HasState } from '../../cluster/archive/newer.ts';
import { statesInHistory } from '../../database/history/log-blocks.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import { type Ancestry, contains } from '../../database/state/runs.ts';

/** Asks the runs of the group's known states. If they prove nothing, it asks the history. */
export function knownStates(
  ancestriesOf: (group: GroupId) => readonly Ancestry[],
  history: HistoryStore,
): HasState {
  const isInHistory = statesInHistory(history);
  return (group, state) => {
    const { run } = state;
    const isListed = run !== undefined && ancestriesOf(group).some((one) => contains(one, [run]));
    return isListed || isInHistory(group, state);
  };
}
