import { VERSION } from '../../../base/pure/version.ts';
import { DRIVER } from '../names.ts';
import { CSI_PROTO } from './requests.ts';
import type { CsiService } from './socket.ts';

/** CSI's Identity service. `Probe` also passes without a majority, since no restart would help. */
export const IDENTITY_SERVICE: CsiService = {
  file: CSI_PROTO,
  name: 'csi.v1.Identity',
  methods: {
    GetPluginInfo: () => ({ name: DRIVER, vendor_version: VERSION }),
    GetPluginCapabilities: () => ({
      capabilities: [
        { service: { type: 'CONTROLLER_SERVICE' } },
        { volume_expansion: { type: 'ONLINE' } },
      ],
    }),
    Probe: () => ({}),
  },
};
