import type { Invariant } from './watch.ts';

/** For each kind of simulator event, the callbacks that check invariants when it occurs. */
export type Hooks = {
  readonly [K in keyof Required<Omit<Invariant, 'id'>>]: readonly NonNullable<Invariant[K]>[];
};

/** Groups the handlers of `invariants` by event, preserving their order. */
export function hooksOf(invariants: readonly Invariant[]): Hooks {
  return {
    onWrite: invariants.flatMap((one) => one.onWrite?.bind(one) ?? []),
    onDurable: invariants.flatMap((one) => one.onDurable?.bind(one) ?? []),
    onCore: invariants.flatMap((one) => one.onCore?.bind(one) ?? []),
    onApply: invariants.flatMap((one) => one.onApply?.bind(one) ?? []),
    onSend: invariants.flatMap((one) => one.onSend?.bind(one) ?? []),
    onForward: invariants.flatMap((one) => one.onForward?.bind(one) ?? []),
    onReceive: invariants.flatMap((one) => one.onReceive?.bind(one) ?? []),
    onTurn: invariants.flatMap((one) => one.onTurn?.bind(one) ?? []),
    onRestart: invariants.flatMap((one) => one.onRestart?.bind(one) ?? []),
    onExecute: invariants.flatMap((one) => one.onExecute?.bind(one) ?? []),
    onRead: invariants.flatMap((one) => one.onRead?.bind(one) ?? []),
    onServed: invariants.flatMap((one) => one.onServed?.bind(one) ?? []),
  };
}
