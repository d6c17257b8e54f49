/**
 * Reads the bytecode of a prepared statement directly from SQLite's `struct Vdbe`. EXPLAIN would
 * return the same information, but takes longer than preparing the statement. The struct's layout
 * can change between SQLite builds, so only one build is supported. `program.test.ts` verifies the
 * offsets.
 */

import type { GrowingHeap } from './heap.ts';

/** A summary of a statement's bytecode, including the triggers and schema expressions it uses. */
export interface Program {
  /** Number of instructions. */
  readonly length: number;
  /** The names of the SQL functions that the bytecode calls, one for each call instruction. */
  readonly functions: readonly string[];
  /**
   * For each search of a virtual table, the string in which the table describes its query plan
   * (SQLite's `idxStr`). For example, FTS5 uses `M0` for a MATCH.
   */
  readonly searches: readonly string[];
  /** Whether it reads or changes a virtual table. */
  readonly usesVirtualTable: boolean;
}

/** Offset of the instruction array pointer in `struct Vdbe`; the instruction count follows it. */
const INSTRUCTIONS = 104;

/**
 * Memory layout of one bytecode instruction. `bytes` is its size, `operand` is the offset of its
 * operand P4, and `type` is the offset of P4's type code.
 */
const INSTRUCTION = { bytes: 20, type: 1, operand: 16 } as const;

/** SQLite's type codes for the operand P4 of a bytecode instruction. */
const TYPE = { trigger: -4, function: -8, call: -14 } as const;

/** The opcode VFilter, which starts a search in a virtual table. */
const VIRTUAL_FILTER = 6;
/** The opcode VUpdate, which changes a row of a virtual table. */
const VIRTUAL_UPDATE = 7;

/** Offset of the pointer to the function definition in `struct sqlite3_context`. */
const CALL_FUNCTION = 4;
/** Offset of the name pointer in a function definition (`struct FuncDef`). */
const FUNCTION_NAME = 32;
/** Offset of the pointer to the code of a scalar function in its definition. */
export const FUNCTION_POINTER = 16;

/** Reads the program of the statement at `address`, which has not run yet. */
export function readProgram(heap: GrowingHeap, address: number): Program {
  const functions: string[] = [];
  const searches: string[] = [];
  // The addresses of the programs to read. The loop adds each trigger program that it finds. Using
  // a set ensures that a recursive trigger is read only once.
  const places = new Set([address + INSTRUCTIONS]);
  let length = 0;
  let usesVirtualTable = false;
  for (const place of places) {
    const first = heap.word(place);
    const count = heap.word(place + 4);
    length += count;
    for (let at = first; at < first + count * INSTRUCTION.bytes; at += INSTRUCTION.bytes) {
      const type = ((heap.bytes[at + INSTRUCTION.type] ?? 0) << 24) >> 24;
      const operand = heap.word(at + INSTRUCTION.operand);
      const opcode = heap.bytes[at];
      if (opcode === VIRTUAL_FILTER || opcode === VIRTUAL_UPDATE) usesVirtualTable = true;
      if (type === 0 || operand === 0) continue;
      if (type === TYPE.trigger) places.add(operand);
      else if (type === TYPE.function) functions.push(nameAt(heap, operand + FUNCTION_NAME));
      else if (type === TYPE.call)
        functions.push(nameAt(heap, heap.word(operand + CALL_FUNCTION) + FUNCTION_NAME));
      else if (opcode === VIRTUAL_FILTER && heap.bytes[operand] !== 0)
        searches.push(heap.cString(operand));
    }
  }
  return { length, functions, searches, usesVirtualTable };
}

/** Returns the addresses of the scalar functions' definitions, for a statement without triggers. */
export function calledDefinitions(heap: GrowingHeap, address: number): readonly number[] {
  const first = heap.word(address + INSTRUCTIONS);
  const length = heap.word(address + INSTRUCTIONS + 4);
  return Array.from({ length }, (_, number) => first + number * INSTRUCTION.bytes)
    .filter((at) => heap.buffer.readInt8(at + INSTRUCTION.type) === TYPE.call)
    .map((at) => heap.word(heap.word(at + INSTRUCTION.operand) + CALL_FUNCTION));
}

function nameAt(heap: GrowingHeap, place: number): string {
  return heap.cString(heap.word(place));
}
