/**
 * Checks that the requests on a few database names are linearizable (Wing and Gong, with a cache of
 * visited states). The model maps each name to the rows of its database.
 */

/** A request, with what its client learnt. */
export type Step =
  | { readonly kind: 'create' | 'drop'; readonly name: string }
  | { readonly kind: 'write'; readonly name: string; readonly id: number }
  | { readonly kind: 'read' | 'load'; readonly name: string; readonly ids: readonly number[] }
  | { readonly kind: 'rename' | 'fork'; readonly name: string; readonly to: string }
  | { readonly kind: 'present' | 'absent'; readonly name: string };

/** A step and its interval. If its outcome is unknown, it never ends, and may never happen. */
export interface Call {
  readonly step: Step;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** The rows of each database as text, by name. A fork keeps its copy under a name of its own. */
type State = Readonly<Record<string, string>>;

/** A call as the search sees it. `apply` returns null if the step is impossible in a state. */
interface Move extends Call {
  readonly apply: (state: State) => State | null;
}

const STATES_MAX = 300_000;

/**
 * Returns null if some order explains `calls`, `undecided` if the search takes too long, and
 * otherwise a description of the call at which every order fails.
 */
export function checkNames(calls: readonly Call[]): string | null {
  const seen = new Set(calls.flatMap(({ step }) => (step.kind === 'read' ? step.ids : [])));
  // A write that nobody saw, and that need not have happened, explains nothing.
  const isIdle = ({ step, endedMs }: Call): boolean =>
    step.kind === 'write' && endedMs === Infinity && !seen.has(step.id);
  const moves = calls
    .filter((call) => !isIdle(call))
    .flatMap(movesOf)
    .sort((a, b) => a.beganMs - b.beganMs);
  const visited = new Set<string>();
  let furthest: { readonly call: Call; readonly state: State } | null = null;
  const stack = [{ state: {} as State, left: moves.map((_, at) => at) }];
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { state, left } = next;
    const first = left.map((at) => moves[at] as Move).sort((a, b) => a.endedMs - b.endedMs || 0)[0];
    if (first === undefined || first.endedMs === Infinity) return null;
    if (first.endedMs >= (furthest?.call.endedMs ?? 0)) furthest = { call: first, state };
    const ready = left.filter((at) => (moves[at] as Move).beganMs <= first.endedMs);
    for (const at of ready) {
      const after = (moves[at] as Move).apply(state);
      if (after === null) continue;
      const others = ready.filter((one) => one !== at);
      const key = JSON.stringify([Object.entries(after).sort(byName), others, left.length]);
      if (visited.has(key)) continue;
      if (visited.add(key).size > STATES_MAX) return 'undecided';
      stack.push({ state: after, left: left.filter((one) => one !== at) });
    }
  }
  const { step, endedMs } = furthest?.call ?? {};
  const when = `ending at ${((endedMs ?? 0) / 1000).toFixed(3)} s`;
  const names = JSON.stringify(furthest?.state);
  return `no order explains ${JSON.stringify(step)}, ${when}; the names may be ${names}`;
}

function textOf(ids: readonly number[]): string {
  return ids.map((id) => `${id},`).join('');
}

function byName([a]: readonly [string, string], [b]: readonly [string, string]): number {
  return a < b ? -1 : 1;
}

/** A fork has two moves: it copies its source at one moment, and gets its name at a later one. */
function movesOf(call: Call, number: number): Move[] {
  const { step } = call;
  if (step.kind !== 'fork') return [{ ...call, apply: (state) => apply(step, state) }];
  const copy = `copy ${number}`;
  return [
    { ...call, apply: (state) => apply({ ...step, to: copy }, state) },
    { ...call, apply: (state) => apply({ kind: 'rename', name: copy, to: step.to }, state) },
  ];
}

function apply(step: Step, state: State): State | null {
  const { [step.name]: rows, ...others } = state;
  if (step.kind === 'load') return { ...state, [step.name]: textOf(step.ids) };
  if (rows === undefined) {
    if (step.kind === 'create') return { ...state, [step.name]: '' };
    return step.kind === 'absent' ? state : null;
  }
  switch (step.kind) {
    case 'create':
    case 'absent':
      return null;
    case 'present':
      return state;
    case 'drop':
      return others;
    case 'write':
      return { ...state, [step.name]: `${rows}${step.id},` };
    case 'read':
      return textOf(step.ids) === rows ? state : null;
    case 'rename':
    case 'fork':
      if (step.to in state) return null;
      return { ...(step.kind === 'fork' ? state : others), [step.to]: rows };
  }
}
