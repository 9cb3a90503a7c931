/** `exported-services`: the one entry that says which peers get which services. */

import type { TypeOf } from '../../wire/msgpack/schema.ts';
import { RaftIndex } from '../blocks.ts';
import { CONSUL_SERVICE } from '../catalog/catalog.ts';
import { listOf, MANY, metadata, SOME, shortText, storedRecord } from '../limits/limits.ts';
import { PROXY_SUFFIX, peerNameViolation } from '../peering/peering.ts';
import { optional } from '../record.ts';

export const ServiceConsumer = storedRecord('ServiceConsumer', { Peer: optional(shortText) });
export const ExportedService = storedRecord('ExportedService', {
  /** `*` is every ordinary service, and every name with a router, splitter or resolver. */
  Name: shortText,
  Consumers: optional(listOf(ServiceConsumer, SOME)),
});

export const ExportedServicesEntry = storedRecord('ExportedServicesConfigEntry', {
  Kind: shortText,
  Name: shortText,
  Services: optional(listOf(ExportedService, MANY)),
  Meta: optional(metadata),
  ...RaftIndex.fields,
});
export type ExportedServicesEntry = TypeOf<typeof ExportedServicesEntry>;

export const EXPORTS_NAME = 'default';
export const EVERY_SERVICE = '*';

/** The servers are never exported, and the names of proxies belong to those that the stream makes. */
export function isExportable(service: string): boolean {
  const name = service.toLowerCase();
  return name !== CONSUL_SERVICE && !name.endsWith(PROXY_SUFFIX);
}

export function exportsViolation({ Name, Services }: ExportedServicesEntry): string | null {
  if (Name !== EXPORTS_NAME) return `exported-services Name must be "${EXPORTS_NAME}"`;
  for (const [at, service] of (Services ?? []).entries()) {
    const violation = serviceViolation(service);
    if (violation !== null) return `Services[${at}]${violation}`;
  }
  return null;
}

function serviceViolation({ Name, Consumers }: TypeOf<typeof ExportedService>): string | null {
  if (Name === '') return ': service name cannot be empty';
  if (!isExportable(Name)) {
    return `: ${JSON.stringify(Name)} cannot be exported: servers stay private, and a sidecar comes with its service`;
  }
  if (!Consumers?.length) return ': must have at least one consumer';
  for (const [at, { Peer }] of Consumers.entries()) {
    const violation =
      Peer === EVERY_SERVICE
        ? 'exporting to all peers (wildcard) is not supported'
        : Peer === ''
          ? 'Peer is required'
          : peerNameViolation(Peer);
    if (violation !== null) return `.Consumers[${at}]: ${violation}`;
  }
  return null;
}
