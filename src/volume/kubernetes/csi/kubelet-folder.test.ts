import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { KubeletFolder } from './kubelet-folder.ts';

const TARGET = 'pods/web/volumes/kubernetes.io~csi/pv/mount';

const skip = process.platform !== 'linux' && 'the driver runs only on Linux';

test("resolveTarget() accepts the paths behind the machine's link to the folder", { skip }, (t) => {
  const top = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'quorlite-kubelet-')));
  t.after(() => fs.rmSync(top, { recursive: true }));
  const root = `${top}/kubelet`;
  const machine = `${top}/machine`;
  const real = `${top}/snap/kubelet`;
  fs.mkdirSync(path.dirname(`${root}/${TARGET}`), { recursive: true });
  fs.mkdirSync(`${machine}${top}`, { recursive: true });
  assert.equal(new KubeletFolder(root, machine).resolveTarget(`${real}/${TARGET}`), null);

  fs.symlinkSync(real, `${machine}${root}`);
  const kubelet = new KubeletFolder(root, machine);
  assert.equal(kubelet.resolveTarget(`${real}/${TARGET}`), `${root}/${TARGET}`);
  assert.equal(kubelet.resolveTarget(`${root}/${TARGET}`), `${root}/${TARGET}`);
  assert.equal(kubelet.resolveTarget(`${real}/pods/../../machine/mount`), null);
  assert.equal(kubelet.resolveTarget(`${real}2/${TARGET}`), null);
});
