/**
 * What Envoy would refuse in the registration of an instance. Servers do not apply this to calls of
 * agents: an agent of Consul stops the sync of all its services at one that is refused.
 */

import type { NodeService, Upstream } from '../catalog.ts';
import { about, aboutEach, type Complaint, nameComplaint, portComplaint, shown } from './values.ts';

/** Returns the field with its fault; `null` for an instance that proxies accept. */
export function instanceComplaint({ Port, TaggedAddresses, Proxy: proxy }: NodeService): Complaint {
  const tagged = Object.entries(TaggedAddresses ?? {}).map(([name, address]) =>
    about(`TaggedAddresses[${shown(name)}].Port`, portComplaint(address.Port)),
  );
  return (
    about('Port', portComplaint(Port)) ??
    tagged.find((complaint) => complaint !== null) ??
    // A negative one counts as not set.
    about('Proxy.LocalServicePort', portComplaint(Math.max(proxy.LocalServicePort, 0))) ??
    aboutEach('Proxy.Upstreams', proxy.Upstreams, upstreamComplaint) ??
    aboutEach('Proxy.Expose.Paths', proxy.Expose.Paths, ({ LocalPathPort }) =>
      about('.LocalPathPort', portComplaint(LocalPathPort)),
    )
  );
}

function upstreamComplaint({ DestinationName, Datacenter, LocalBindPort }: Upstream): Complaint {
  return (
    about('.DestinationName', nameComplaint(DestinationName)) ??
    about('.Datacenter', nameComplaint(Datacenter)) ??
    about('.LocalBindPort', portComplaint(LocalBindPort))
  );
}
