/**
 * Warns of services that other places lose with one host, in a datacenter whose servers would outlive it.
 * Those are the services that are exported to a site or peer, and those that a host only forwards to.
 */

import { Memo } from '../../base/memoize.ts';
import { consumersOf } from '../../state/store/read/exports.ts';
import { instancesOfKind } from '../../state/store/read/health.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { type Warning, warning } from './warnings.ts';

const OWN_HOST = ['', '127.0.0.1', '::1', 'localhost'];

const FOUND = new Memo<StoreReader, readonly Warning[]>();

export function soleHostWarnings(view: StoreReader, datacenter: string): readonly Warning[] {
  return FOUND.from(view, datacenter, () => findSoleHosts(view, datacenter));
}

function findSoleHosts(reader: StoreReader, datacenter: string): readonly Warning[] {
  const sole = new Map<string, { node: string; isForwarded: boolean } | 'several'>();
  for (const { Node, Service } of instancesOfKind(reader, 'connect-proxy').result) {
    if (Node === null || Service === null) continue;
    const { DestinationServiceName: name, LocalServiceAddress: address } = Service.Proxy;
    const host = { node: Node.Node, isForwarded: ![...OWN_HOST, Node.Address].includes(address) };
    const known = sole.get(name) ?? host;
    sole.set(name, known !== 'several' && known.node === host.node ? host : 'several');
  }
  return [...sole].flatMap(([service, host]) => {
    if (host === 'several') return [];
    const isNeeded = host.isForwarded || consumersOf(reader, service).size > 0;
    return isNeeded ? warning('spare.service', { datacenter, service, ...host }) : [];
  });
}
