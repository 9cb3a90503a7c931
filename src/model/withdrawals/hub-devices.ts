/** What a site asks its hub while it cannot store what the hub sends. */

import { list, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { QueryMeta, QueryOptions } from '../blocks.ts';

export const HubDevicesQuery = struct({
  Datacenter: str,
  /** The groups whose devices the site has opened. */
  Groups: list(str),
  ...QueryOptions.fields,
});
export type HubDevicesQuery = TypeOf<typeof HubDevicesQuery>;

export const HubDevices = struct({
  /** The devices of those groups that are still shared with the site. */
  Devices: list(struct({ Group: str, Service: str, Allow: list(str) })),
  ...QueryMeta.fields,
});
export type HubDevices = TypeOf<typeof HubDevices>;
