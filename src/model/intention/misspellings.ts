/**
 * Finds names in an intention that other commands, DNS or a slip of the finger suggest, but that
 * match no service. The servers store them, because a service of Consul may have any name, and the
 * calls that their author meant to deny go on. It imports nothing, because the web page loads it.
 */

export type Side = 'source' | 'destination';

const SIDECAR = '-sidecar-proxy';
const IN_DNS = /^(?<service>[^.]+)\.(?:service|connect|virtual)\./;
const WITH_PORT = /^(?<service>[^:]+):\d+$/;
const WITH_NAMESPACE = /^default\/(?<service>[^/]+)$/;
const WITH_PLACE = /^(?<service>[^.@/]+)[.@](?<place>[\w-]+)$/;

/** A caller of `reach` is in the catalog only by its sidecar. */
function isAmong(services: readonly string[], name: string): boolean {
  return services.includes(name) || services.includes(`${name}${SIDECAR}`);
}

function adviceFor(side: Side, name: string, services: readonly string[]): string | undefined {
  if (name !== name.trim()) return 'leave out the white space around the name';
  if (name.includes(',')) return 'make one intention for each service';
  const spelled = IN_DNS.exec(name) ?? WITH_PORT.exec(name) ?? WITH_NAMESPACE.exec(name);
  if (spelled) return `write only the name of the service, ${spelled.groups?.['service']}`;
  // The intentions of a destination are found in any letter case.
  const isOtherCase = side === 'source' && isAmong(services, name.toLowerCase());
  return isOtherCase ? `letter case counts, so write ${name.toLowerCase()}` : undefined;
}

/** A sentence about the mistake in `name`; empty if it has none, or if one of `services` is so named. */
export function misspelling(side: Side, name: string, services: readonly string[]): string {
  // The catalog lists sidecars, but they call and are called under the name of their service.
  if (name.endsWith(SIDECAR)) {
    return `An intention names a service, and not its sidecar ${JSON.stringify(name)}: write ${name.slice(0, -SIDECAR.length)}.`;
  }
  const advice = isAmong(services, name) ? undefined : adviceFor(side, name, services);
  return advice === undefined
    ? ''
    : `No known service is named ${JSON.stringify(name)}: ${advice}.`;
}

/** As `misspelling`, for a name such as `db.west` or `db@west`. */
export function misplacing(
  name: string,
  services: readonly string[],
  datacenters: readonly string[],
): string {
  const { service, place = '' } = WITH_PLACE.exec(name)?.groups ?? {};
  if (!datacenters.includes(place.toLowerCase()) || isAmong(services, name)) return '';
  return `No known service is named ${JSON.stringify(name)}: intentions apply in all datacenters, so write ${service}.`;
}
