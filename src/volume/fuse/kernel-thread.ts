// Answers the kernel's requests for one volume, one at a time. A reply that must wait for the
// cluster goes through the node to the main thread, so other calls go on meanwhile.

import v8 from 'node:v8';
import vm from 'node:vm';
import { parentPort, workerData } from 'node:worker_threads';

import type { Steps, VolumeStart } from '../core/protocol.ts';
import { Volume } from '../core/volume.ts';
import { type Answered, FuseCalls, isWriteCall } from './calls.ts';
import { BlockingChannel, type MountedVolume, type MountPlan } from './channel.ts';
import { readRequest, writeReply } from './device.ts';
import { ExcludedDirectory } from './excluded-directory.ts';
import { MountGate } from './gate-counter.ts';
import { JoinedWrites } from './joined-writes.ts';
import { BUFFER_BYTES, FuseRequest, type Owner } from './messages.ts';
import { ScratchFiles } from './scratch-files.ts';
import { WritingContainers } from './writing-containers.ts';

/** What the thread is started with. */
export interface KernelThreadData {
  readonly plan: MountPlan;
  readonly volume: MountedVolume;
  readonly device: number;
  readonly requests: number;
  readonly soleOwner: Owner | null;
  /** How many replies the node holds. */
  readonly held: Int32Array;
  /** The memory of the `JoinedWrites`. */
  readonly joined: SharedArrayBuffer;
}

/** Dead buffers are freed after this much traffic. V8 by itself would let 64 MiB pile up. */
const GARBAGE_BYTES_MAX = 4_194_304;

// Pages then come from the pool, which is much cheaper than memory of their own.
Buffer.poolSize = 65_536;

v8.setFlagsFromString('--expose-gc');
const collect = vm.runInNewContext('gc') as (options: { type: 'minor' }) => void;
let collectedAt = 0;

const { plan, volume, device, requests, soleOwner, held, joined } = workerData as KernelThreadData;
const beginTimer = (): void => parentPort?.postMessage(null, []);
const channel = new BlockingChannel(requests, new JoinedWrites(joined), beginTimer);
const gate = plan.holdsAnswers ? new MountGate(volume, plan.isGated ? plan.volumes : []) : null;
const scratch = new ScratchFiles(volume.scratch);
const excluded = volume.excluded.length === 0 ? null : new ExcludedDirectory(volume, scratch);
const core = new Volume(channel.receive() as VolumeStart, { scratch, excluded, nowNs });
const calls = new FuseCalls(core, soleOwner);
const writers = new WritingContainers(volume.scratch);
const buffer = Buffer.alloc(BUFFER_BYTES);

/** Whether a change was sent after the last held reply. */
let hasNewChanges = false;

for (;;) {
  const request = new FuseRequest(readRequest(device, buffer));
  // Under the gate, the messages of another volume may wait for this write.
  const mayJoin = !plan.isGated && isWriteCall(request);
  const messagesBefore = channel.messages;
  const answered = drive(calls.answer(request), mayJoin);
  const isUpdate = isWriteCall(request) || answered?.mustWait === true;
  if (isUpdate && channel.messages > messagesBefore) writers.add(request.thread);
  if (answered !== null) deliver(answered);
  channel.flush();
}

function drive<T>(steps: Steps<T>, mayJoin: boolean): T {
  for (let step = steps.next(); ;) {
    if (step.done === true) return step.value;
    if (channel.bytes - collectedAt > GARBAGE_BYTES_MAX) {
      collectedAt = channel.bytes;
      collect({ type: 'minor' });
    }
    const isQuestion = step.value.kind === 'question';
    if (!isQuestion) gate?.beforeMessage(channel);
    if (mayJoin) channel.sendOrJoin(step.value);
    else channel.send(step.value);
    hasNewChanges ||= !isQuestion;
    step = steps.next(isQuestion ? channel.receive() : undefined);
  }
}

function deliver({ reply, mustWait }: Answered): void {
  const waits = mustWait && !plan.isGated;
  gate?.publish(channel.messages, waits);
  const isDurable = !hasNewChanges && Atomics.load(held, 0) === 0;
  if (!waits || isDurable) return writeReply(device, reply);
  hasNewChanges = false;
  Atomics.add(held, 0, 1);
  channel.send({ kind: 'hold', reply });
}

function nowNs(): bigint {
  return BigInt(Date.now()) * 1_000_000n;
}
