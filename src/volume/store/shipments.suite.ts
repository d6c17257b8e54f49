import type { Shipment } from './queue.ts';

/** Names a batch by its databases, such as `folder+a+b`, and any other shipment by its kind. */
export function nameOf(shipment: Shipment): string {
  if (shipment.kind !== 'batch') return shipment.kind;
  const tokens = [...shipment.commits.keys()].sort();
  return (shipment.files === null ? tokens : ['folder', ...tokens]).join('+');
}
