import { type Examination, examine } from '../../src/cli/doctor/examine.ts';
import { type Observation, observeWith } from '../../src/cli/doctor/observe.ts';
import { type NodeInfo, toNode } from '../../src/sdk/remote/administration.ts';
import { fetchMembers } from './cluster.ts';
import { fetchJson, fetchText } from './http.ts';

/** Runs the checks of `doctor`. The node of this page fetches the documents of the others. */
export async function fetchExamination(signal: AbortSignal): Promise<Examination> {
  const observe = ({ id }: NodeInfo): Promise<Observation> =>
    observeWith((path, query) =>
      fetchText(path, { query: { node: id, timeout: '5s', ...query }, signal }),
    );
  return await examine({
    members: (await fetchMembers(signal)).map(toNode),
    json: (path, timeoutMs) =>
      fetchJson(path, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) }),
    observe,
    advice: 'The node was not checked. Run: quorlite doctor cluster',
  });
}

/** Deletes a stored loss on all nodes. */
export async function dismissLoss(id: number, signal: AbortSignal): Promise<void> {
  await fetchJson(`/problems/${id}`, { method: 'DELETE', signal });
}
