import type { Fault } from '../scene.ts';
import { CLOCK_JUMP } from './clock-jump.ts';
import { CLONE } from './clone.ts';
import { FULL_DISK } from './full-disk.ts';
import { HUNG_DISK } from './hung-disk.ts';
import { KILL } from './kill.ts';
import { PARTITION } from './partition.ts';
import { PAUSE } from './pause.ts';

/** The kinds of fault. Each round of a run has all of them, in a random order. */
export const FAULTS: readonly Fault[] = [
  KILL,
  PAUSE,
  PARTITION,
  FULL_DISK,
  HUNG_DISK,
  CLOCK_JUMP,
  CLONE,
];
