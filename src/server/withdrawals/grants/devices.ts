/** The callers of a fleet's devices. They are grants of the hub, which keeps them in the lists of its groups. */

import { hasFleet } from '../../../federation/sites/fleet.ts';
import {
  findListedGroup,
  GROUPS_PREFIX,
  type GroupList,
  parseGroupList,
} from '../../../model/fleet/keys.ts';
import { kvList } from '../../../state/store/read/kv.ts';
import type { StoreReader } from '../../../state/store/view.ts';

type DeviceGrant = readonly [group: string, service: string, caller: string];

/** A site has only a replica of its lists, and so has no such grants. */
function readLists(reader: StoreReader): readonly (readonly [string, GroupList])[] {
  return (hasFleet(reader) ? [...kvList(reader, GROUPS_PREFIX).result] : []).flatMap(
    ({ Key, Value }) => {
      const group = findListedGroup(Key);
      const list = group && parseGroupList(Buffer.from(Value ?? []).toString('utf8'));
      return list ? [[group, list] as const] : [];
    },
  );
}

export function readDeviceGrants(reader: StoreReader): readonly DeviceGrant[] {
  return readLists(reader).flatMap(([group, { Devices = [] }]) =>
    Devices.flatMap(({ Service, Allow }) => Allow.map((one) => [group, Service, one] as const)),
  );
}

/** The lists of a store in which a caller loses a device, without those callers, by their groups. */
export function narrowLists(
  reader: StoreReader,
  stays: (grant: DeviceGrant) => boolean,
): ReadonlyMap<string, GroupList> {
  return new Map(
    readLists(reader).flatMap(([group, list]) => {
      let hasLost = false;
      const Devices = (list.Devices ?? []).map((device) => {
        const Allow = device.Allow.filter((caller) => stays([group, device.Service, caller]));
        hasLost ||= Allow.length < device.Allow.length;
        return { ...device, Allow };
      });
      return hasLost ? [[group, { ...list, Devices }] as const] : [];
    }),
  );
}
