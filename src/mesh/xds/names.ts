/**
 * The server names (SNI) in TLS connections between proxies. Gateways route by them, so clusters
 * have the same names. Envoy looks up a cluster by the name in lower case.
 */

/** All services of a datacenter. */
export function datacenterName(datacenter: string, trustDomain: string): string {
  return `${datacenter}.internal.${trustDomain}`;
}

/** A service, or a subset of its instances. */
export function serviceName(
  service: string,
  subset: string,
  datacenter: string,
  trustDomain: string,
): string {
  const name = `${service}.default.${datacenterName(datacenter, trustDomain)}`;
  return (subset === '' ? name : `${subset}.${name}`).toLowerCase();
}

/** Any server of a datacenter. */
export function serversName(datacenter: string, domain: string): string {
  return `server.${datacenter}.${domain}`;
}

/** One server. */
export function serverName(node: string, datacenter: string, domain: string): string {
  return `${node}.${serversName(datacenter, domain)}`;
}

/** The instances that a prepared query returns, in any datacenter. */
export function queryName(query: string, datacenter: string, trustDomain: string): string {
  return `${query}.default.${datacenter}.query.${trustDomain}`;
}

/** A service in the names of statistics, with its namespace and partition. */
export function statisticsName(service: string, datacenter: string): string {
  return `${service}.default.default.${datacenter}`;
}

/** One address of a service that stands for addresses outside the mesh. */
export function destinationName(
  service: string,
  address: string,
  datacenter: string,
  trustDomain: string,
): string {
  return `destination.${serviceName(service, address.replace(/[.:]/g, '-'), datacenter, trustDomain)}`;
}
