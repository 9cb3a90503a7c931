/** Messages about the certificate of a client agent that has `auto_config`. */

import type { Concealed } from '../../src/base/concealed.ts';
import type { AutoConfigResponse } from '../../src/model/cluster/auto-config.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

export interface AutoConfigMessages {
  /**
   * It has expired, or is not valid yet. Answered when connections use a new certificate; refused if
   * no server gives one.
   */
  'certificate.invalid': { readonly reply: Reply<null> };
  /** Connections use it already. Answered when it is stored, or could not be. */
  'certificate.renewed': {
    readonly certificate: Concealed<AutoConfigResponse['Certificate']>;
    readonly reply: Reply<null>;
  };
}

export const AUTO_CONFIG_ROUTES = [
  {
    from: 'auto-encrypt',
    type: 'certificate.invalid',
    to: 'auto-config',
    why: 'only the intro token can get a new one now',
  },
  {
    from: 'auto-encrypt',
    type: 'certificate.renewed',
    to: 'auto-config',
    why: 'it is stored, so that the next start has a valid one',
  },
] as const satisfies readonly RouteShape[];
