import { clientUrl } from '../../base/pure/address.ts';
import { formatDuration } from '../../base/pure/duration.ts';
import type { NodeView } from '../../database/requests/request.ts';
import { escapedJson } from '../http/response.ts';

/**
 * Formats a node for `/nodes` and `/leader`, with rqlite's key order and without empty fields.
 * Unlike rqlite, it includes `api_addr` even for an unreachable node.
 */
export function nodeDocument(node: NodeView): Readonly<Record<string, unknown>> {
  const time = node.roundTripMs / 1e3;
  return {
    ...(node.id === '' ? undefined : { id: node.id }),
    ...(node.clientAddress === '' ? undefined : { api_addr: clientUrl(node.clientAddress) }),
    ...(node.peerAddress === '' ? undefined : { addr: node.peerAddress }),
    version: node.version === '' && node.reachable ? 'unknown' : node.version,
    voter: node.voter,
    ...(node.witness && { witness: true }),
    reachable: node.reachable,
    leader: node.leader,
    ...(time > 0 ? { time, time_s: formatDuration(node.roundTripMs) } : undefined),
    ...(node.error === '' ? undefined : { error: node.error }),
  };
}

/** Encodes the `/nodes` response: a list if `version` is `2`, otherwise a map by node id. */
export function nodesJson(nodes: readonly NodeView[], version: string): string {
  const sorted = nodes.toSorted((left, right) => {
    if (left.id === right.id) return 0;
    return left.id < right.id ? -1 : 1;
  });
  if (version === '2') return escapedJson({ nodes: sorted.map(nodeDocument) });
  // Build the JSON by hand to keep the sort order. An object would put numeric ids first.
  const members = sorted.map(
    (node) => `${escapedJson(node.id)}:${escapedJson(nodeDocument(node))}`,
  );
  return `{${members.join(',')}}`;
}
