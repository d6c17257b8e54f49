/**
 * The leader records a member's new address when that member connects to it. If both have moved,
 * neither knows where the other is. So a node that is connected to both introduces them.
 */

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { Timer } from '../../../base/pure/clock.ts';
import type { Address, Incarnation } from '../../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Member } from '../../raft/config.ts';
import { TOPIC } from '../../replica/topics.ts';
import { CLUSTER_GROUP, type NodePorts } from '../node-ports.ts';

/** A hint is sent this often, for as long as the address is not recorded. */
const REPEAT_MS = 1000;

/** A hint that is not repeated ends after this time. */
const VALID_MS = 3000;

/** What `AddressHints` needs of its node. */
export interface AddressHintParts extends Pick<NodePorts, 'calls' | 'transport'> {
  readonly scope: Scope;
  readonly members: () => readonly Member[];
  /** Called when `apply` would give another result. */
  readonly onChange: () => void;
}

/** Exchanges the addresses of members that the configuration does not have yet. */
export class AddressHints {
  readonly #parts: AddressHintParts;
  readonly #hints = new Map<Incarnation, { readonly address: Address; readonly expiry: Timer }>();
  readonly #repeat: Alarm;

  constructor(parts: AddressHintParts) {
    this.#parts = parts;
    this.#repeat = parts.scope.alarm(() => this.#sendHints());
  }

  start(): void {
    this.#parts.calls.listen(TOPIC.addressHint, {
      onNote: (_from, body) => this.#onHint(body),
      onDisconnected: () => {},
    });
  }

  /** Returns `members`, each at the address at which a peer has last seen it. */
  apply(members: readonly Member[]): readonly Member[] {
    return members.map((member) => {
      const hint = this.#hints.get(member.incarnation);
      return hint === undefined ? member : { ...member, peerAddress: hint.address };
    });
  }

  /** Starts to send hints if there are any. Call it when a peer has connected. */
  watch(): void {
    if (!this.#repeat.isSet && this.#moved().length > 0) this.#repeat.set(REPEAT_MS);
  }

  #sendHints(): void {
    const { transport } = this.#parts;
    for (const moved of this.#moved()) {
      const body = encodeAddressHint(moved);
      const note = {
        kind: 'note',
        group: CLUSTER_GROUP,
        topic: TOPIC.addressHint,
        body,
      } as const;
      for (const { id, process } of transport.connected())
        if (id !== moved.id && process !== undefined) transport.send(id, note);
    }
    this.watch();
  }

  /** Returns the connected members whose addresses are not recorded. */
  #moved(): readonly Member[] {
    const { members, transport } = this.#parts;
    const hasMoved = ({ incarnation, peerAddress }: Member): boolean =>
      members().some((one) => one.incarnation === incarnation && one.peerAddress !== peerAddress);
    return transport.connected().filter(hasMoved);
  }

  #onHint(body: Uint8Array): void {
    const { scope, members, onChange } = this.#parts;
    const reader = new ByteReader(body);
    const incarnation = reader.text();
    const address = reader.text();
    if (reader.failed || !members().some((one) => one.incarnation === incarnation)) return;
    const before = this.#hints.get(incarnation);
    before?.expiry.cancel();
    const expiry = scope.after(VALID_MS, () => {
      this.#hints.delete(incarnation);
      onChange();
    });
    this.#hints.set(incarnation, { address, expiry });
    if (before?.address !== address) onChange();
  }
}

/** Encodes the body of a note of `TOPIC.addressHint`. */
export function encodeAddressHint(member: Pick<Member, 'incarnation' | 'peerAddress'>): Uint8Array {
  return new ByteWriter().text(member.incarnation).text(member.peerAddress).copy();
}
