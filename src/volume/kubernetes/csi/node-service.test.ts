import assert from 'node:assert/strict';
import { test } from 'node:test';

import { nodeService, type NodeServiceParts } from './node-service.ts';

const MOUNT = { fs_type: '', mount_flags: [], volume_mount_group: '' };
const FOLDER = { mount: MOUNT, access_mode: { mode: 'SINGLE_NODE_WRITER' } };

test('NodePublishVolume tells an unsupported capability from a malformed request', async () => {
  const { methods } = nodeService({ targets: {} } as NodeServiceParts);
  for (const [capability, code] of [
    [{ ...FOLDER, mount: null }, 'FAILED_PRECONDITION'],
    [{ ...FOLDER, access_mode: { mode: 5 } }, 'FAILED_PRECONDITION'],
    [{ ...FOLDER, mount: { ...MOUNT, fs_type: 'ext4' } }, 'FAILED_PRECONDITION'],
    [{ ...FOLDER, mount: { ...MOUNT, mount_flags: ['sync'] } }, 'FAILED_PRECONDITION'],
    [{ ...FOLDER, mount: { ...MOUNT, volume_mount_group: '-1' } }, 'INVALID_ARGUMENT'],
    [null, 'INVALID_ARGUMENT'],
  ] as const) {
    const place = { volume_id: 'shop', target_path: '/pod', volume_context: {} };
    const message = { ...place, volume_capability: capability };
    await assert.rejects(async () => await methods['NodePublishVolume'](message, 1000), { code });
  }
});
