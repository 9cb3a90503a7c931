/** Methods for agents that have no certificate yet, on connections of type byte 7. */

import { CASignRequest, SignedResponse } from '../../model/ca/connect-ca.ts';
import { AutoConfigRequest, AutoConfigResponse } from '../../model/cluster/auto-config.ts';
import { rawMessageOf } from '../../wire/protobuf-message.ts';
import { phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';
import { identityNamedIn, maySign } from '../permits/certificate.ts';

/** Returns an agent's first certificate, and the CAs that it must trust. */
export const AUTO_ENCRYPT_SIGN: RpcMethod<CASignRequest, SignedResponse> = {
  name: 'AutoEncrypt.Sign',
  request: CASignRequest,
  reply: SignedResponse,
  effect: { does: 'change', object: ({ CSR }) => identityNamedIn(CSR) },
  needs: { permits: ({ CSR }, may) => maySign(CSR, may) },
  routing: { to: 'here' },
};

/** Returns the settings of a new client agent. Its JWT stands for a token. */
export const AUTO_CONFIG_INITIAL: RpcMethod<AutoConfigRequest, AutoConfigResponse> = {
  name: 'AutoConfig.InitialConfiguration',
  request: rawMessageOf(AutoConfigRequest),
  reply: rawMessageOf(AutoConfigResponse),
  effect: {
    does: 'change',
    object: ({ Node }) => phrase('the settings and the certificate of', Node),
  },
  // As in Consul, so that a limit on writes keeps no agent from starting.
  limitedAs: 'read',
  needs: NOTHING,
  routing: { to: 'here' },
};
