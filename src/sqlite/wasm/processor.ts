/** quorlite's own WebAssembly modules use vector instructions, which old processors lack. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { assembleText } from './text-format.ts';
import './webassembly.ts';

/** What is wrong, and what to do. Neither ends with a period. */
export interface ProcessorObstacle {
  readonly problem: string;
  readonly remedy: string;
}

const ON_X64: ProcessorObstacle = {
  problem: 'this processor lacks SSE4.1',
  remedy:
    'In a virtual machine, choose the processor type x86-64-v2 or host, instead of qemu64 or ' +
    'kvm64. Otherwise use a newer machine',
};

const ELSEWHERE: ProcessorObstacle = {
  problem: `Node.js has no WebAssembly SIMD on this processor (${process.arch})`,
  remedy: 'Use a machine with x64 or arm64',
};

let hasVectors: boolean | undefined;

/** Returns why this machine cannot run SQLite, or null. */
export function processorObstacle(): ProcessorObstacle | null {
  const trial = {
    name: 'trial',
    signature: ':i',
    locals: 'zero:v',
    body: '(v128.store 0 $zero) 0',
  };
  hasVectors ??= WebAssembly.validate(assembleText({}, [trial]));
  if (hasVectors) return null;
  return process.arch === 'x64' ? ON_X64 : ELSEWHERE;
}

/**
 * Compiles SQLite, or any module that may use vectors.
 *
 * @throws {QuorliteError} `configuration` if there is a `processorObstacle`
 */
export function compileModule(bytes: Uint8Array): WebAssembly.Module {
  const obstacle = processorObstacle();
  if (obstacle === null) return new WebAssembly.Module(bytes);
  const { problem, remedy } = obstacle;
  throw new QuorliteError('configuration', `Cannot run SQLite: ${problem}. ${remedy}`);
}
