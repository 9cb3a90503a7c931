/** What the gateway says when a server asks why its connections fail. */

import { nearest } from '../../base/text/suggest.ts';
import type { GatewayNote, GatewayTrouble } from '../../wire/wanfed/inquiry.ts';
import type { Route } from './routes.ts';
import type { GatewaySnapshot } from './snapshot.ts';

export type GatewayIdentity = Pick<GatewaySnapshot, 'datacenter' | 'domain' | 'exposesServers'>;

export interface Question {
  /** The datacenter that the caller claims to be in. */
  readonly from: string;
  readonly serverName: string | null;
}

/** The note of a gateway, before it has tried the addresses of the route. */
export function noteFor(
  { from, serverName }: Question,
  own: GatewayIdentity,
  route: Route | undefined,
  trouble: GatewayTrouble,
): GatewayNote {
  const to = /(?:^|\.)server\.([^.]+)\.(.+)$/.exec(serverName ?? '');
  const [, datacenter = '', domain = ''] = to ?? [];
  const others = from.toLowerCase() === own.datacenter ? 'source' : 'other';
  const place = datacenter === own.datacenter ? 'target' : others;
  // A caller that has misspelled the name, or has only the domain wrong, learns little that is new.
  const isClose =
    place === 'target'
      ? domain !== own.domain.toLowerCase()
      : place === 'other' && nearest(datacenter, [own.datacenter]) !== undefined;
  const leads = route?.leads === 'to another datacenter' ? 'to-gateways' : 'to-servers';
  return {
    place,
    trouble: own.exposesServers ? trouble : 'not-exposing',
    route: route === undefined ? 'unknown' : leads,
    attempts: [],
    similar: isClose ? `${own.datacenter}.${own.domain}` : '',
  };
}
