// Answers the questions of a `DescriptorThread`.

import { workerParent } from '../../base/system/threads.ts';
import { descriptorInfosOf, readDescriptorInfo } from '../../process/processes.ts';
import { type DescriptorQuestion, IDLE } from './descriptor-thread.ts';

const { data: progress, port } = workerParent<Int32Array>();

port.on('message', (question: DescriptorQuestion) => {
  const paths = typeof question === 'number' ? descriptorInfosOf(question) : question;
  const infos = paths.map((path) => {
    Atomics.add(progress, 0, 1);
    return readDescriptorInfo(path);
  });
  port.postMessage(infos, []);
  Atomics.store(progress, 0, IDLE);
  Atomics.notify(progress, 0);
});
Atomics.store(progress, 0, IDLE);
