/** The parts with which a server finds the gateways of other datacenters, and chooses among them. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { gatewayReasons } from '../../src/federation/diagnosis/reasons.ts';
import { createGatewayPicker, type FailoverPicker } from '../../src/federation/gateway-picker.ts';
import { faultOf } from '../../src/rpc/errors.ts';
import type { Store } from '../../src/state/store/store.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { createGatewayLocatorActor } from '../federation/gateway-locator.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';

export function gatewayPicker(base: Foundation, stored: () => StoreReader): FailoverPicker {
  const { plan, world, bus } = base;
  const post = bus.postFor('gateway-picker');
  const picker: FailoverPicker = createGatewayPicker({
    clock: world.clock,
    random: world.random,
    initial: {
      datacenter: plan.datacenter,
      primaryDatacenter: plan.primaryDatacenter,
      populated: false,
      mode: 'local',
      directDialing: 'allowed',
      local: [],
      primary: [],
      fallback: [],
    },
    watchHandshake: gatewayReasons({
      world: base.clusterWorld,
      choices: () => picker.choices,
      stored,
      paths: () => base.views.paths,
    }),
    failed: (address, error, datacenter) => {
      if (datacenter !== undefined) post.send('links', { type: 'link.doubted', datacenter });
      // A gateway that accepts the connection is not to blame for what lies behind it.
      if (faultOf(error) !== 'path') return;
      post.send('gateway-locator', { type: 'gateway.unreachable', address, error: error.message });
    },
  });
  return picker;
}

export function locatorSpec(
  { plan, bus, log }: Foundation,
  store: Store,
  picker: FailoverPicker,
): ChildSpec {
  const logic = createGatewayLocatorActor({
    post: bus.postFor('gateway-locator'),
    log: log.child('gateway-locator'),
    store,
    configuredPrimary: plan.primaryDatacenter,
    picker,
  });
  return child('gateway-locator', logic, {
    input: {
      datacenter: plan.datacenter,
      primaryDatacenter: plan.primaryDatacenter,
      directDialing: 'allowed',
    },
  });
}
