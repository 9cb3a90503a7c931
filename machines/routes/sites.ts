/** Messages about untrusted sites. */

import type { SiteLinkOffer } from '../../src/federation/sites/handshake.ts';
import type { Handle } from '../handle.ts';
import type { RouteShape } from './shape.ts';

export interface SiteMessages {
  /** A site has dialed, and has proved that it holds `key`, a public key in base64. */
  'site.proven': {
    readonly name: string;
    readonly key: string;
    readonly offer: Handle<SiteLinkOffer>;
    readonly address: string;
  };
}

export const SITE_ROUTES = [
  {
    from: 'site-port',
    type: 'site.proven',
    to: 'sites',
    why: 'the chart of the site decides whether the connection becomes its link',
  },
  {
    from: 'sites',
    type: 'peer-stream.accepted',
    to: 'peerings',
    why: 'the peering with a site or a hub gets its stream from the link',
  },
  {
    from: 'member-record',
    type: 'record.change',
    to: 'secrets-record',
    why: 'an invitation admits a site, whose public key all datacenters share',
  },
] as const satisfies readonly RouteShape[];
