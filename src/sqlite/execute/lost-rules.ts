/** Which statements need a lost temporary object, and how statements change the list of those. */

import { keyOf, type TemporaryObject } from '../request/temporary-objects.ts';
import { mayBeTemporary, type StatementHead } from '../text/statement-head.ts';
import type { TemporarySchema } from './temporary-schema.ts';

/** A statement, and the session's objects before it. */
export interface Situation {
  readonly head: StatementHead;
  readonly lost: readonly TemporaryObject[];
  readonly schema: TemporarySchema;
}

/** Returns the lost object that the statement drops, if the connection has nothing to drop. */
export function droppedBy(situation: Situation): TemporaryObject | undefined {
  const { head, schema } = situation;
  if (head.verb !== 'drop' || head.rest.length > 0 || schema.own.has(keyOf(head))) return undefined;
  const named = namedBy(situation);
  return named?.kind === head.kind ? named : undefined;
}

/** Returns a lost object that the statement needs, where no stand-in would make it fail. */
export function neededByText({ head, lost, schema }: Situation): TemporaryObject | undefined {
  const { verb, on } = head;
  const tables = lost.filter(isTable);
  // ALTER TABLE would rewrite a view of a lost table as one of the stored table.
  const mentioned = tables.find(({ name }) => schema.mentioned.has(name));
  if (verb === 'alter' && mentioned !== undefined) return mentioned;
  const isOnTable = verb === 'alter' || (verb === 'drop' && isTable(head));
  const target = isOnTable ? head : on;
  if (target === null || !mayBeTemporary(target)) return undefined;
  return tables.find(({ name }) => name === target.name);
}

/** Returns the lost objects that need a stand-in while the statement runs. */
export function standInsFor(situation: Situation): readonly TemporaryObject[] {
  const { head, lost } = situation;
  const named = head.verb === 'create' ? namedBy(situation) : undefined;
  const isReplaced = head.kind === 'trigger' || head.database === 'temp';
  return lost.filter((object) => {
    if (object === named && isReplaced) return head.isConditional && isOtherTable(object, head);
    if (!isTable(object)) return object.isOnStored;
    // ALTER TABLE checks all views, so a stand-in would fail it.
    return head.verb !== 'alter';
  });
}

/** Returns the objects that are lost after the statement has succeeded and left `now`. */
export function lostAfter(situation: Situation, now: TemporarySchema): readonly TemporaryObject[] {
  const { lost, schema } = situation;
  const created = [...now.own.values()].find((object) => !schema.own.has(keyOf(object)));
  const gone = [...schema.own.values()].filter((object) => !now.own.has(keyOf(object)));
  const dropped = droppedBy(situation);
  if (dropped !== undefined) gone.push(dropped);
  if (created !== undefined) gone.push(created);
  return lost.flatMap((object) => {
    const key = keyOf(object);
    if (gone.some((one) => keyOf(one) === key || (isTable(one) && belongsTo(object, one.name))))
      return [];
    // SQLite renames and drops the stand-in of a trigger with its table.
    const isFollowed = object.kind === 'trigger' && schema.standIns.has(key);
    return isFollowed ? (now.standIns.get(key) ?? []) : [object];
  });
}

function namedBy({ head, lost }: Situation): TemporaryObject | undefined {
  return mayBeTemporary(head) ? lost.find((object) => keyOf(object) === keyOf(head)) : undefined;
}

/** Whether `object` is an index or trigger of the temporary table `name`. */
function belongsTo(object: TemporaryObject, name: string): boolean {
  return !isTable(object) && !object.isOnStored && object.table === name;
}

function isTable({ kind }: { readonly kind: string }): boolean {
  return kind === 'table' || kind === 'view';
}

function isOtherTable(object: TemporaryObject, { kind }: StatementHead): boolean {
  return isTable(object) && object.kind !== kind;
}
