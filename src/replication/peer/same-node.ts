import type { NodeId } from '../../base/pure/ids.ts';
import type { Hello } from './transport.ts';

/** The refusal of another process that has the data directory of node `id`. A clone stops on it. */
export function sameDirectory(id: NodeId): string {
  return `another process is using the data directory of ${id}, or a copy of that directory`;
}

/** Returns why a node refuses another process, or null. `admit` is that of `TransportEvents`. */
export function refusalOfPeer(
  own: Hello,
  peer: Hello,
  admit: (peer: Hello) => string | null,
): string | null {
  const isClone = peer.incarnation === own.incarnation;
  if (!isClone && peer.id !== own.id) return admit(peer);
  const reason = isClone ? sameDirectory(own.id) : `both nodes have the id ${own.id}`;
  // Nodes that ran alone have the same default id. What matters is that their clusters differ.
  const isForeign = own.cluster !== null && peer.cluster !== null && own.cluster !== peer.cluster;
  return (isForeign ? admit(peer) : null) ?? reason;
}
