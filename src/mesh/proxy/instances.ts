/** Instances of a service in the mesh, each with the identity that its certificate must have. */

import * as z from 'zod/mini';
import type { Address } from '../../federation/gateway/instances.ts';
import { identityUri, readIdentity } from '../../model/ca/identity.ts';

export interface MeshInstance {
  readonly address: Address;
  readonly datacenter: string;
  /** Name of the service, also if the instance is its proxy. */
  readonly service: string;
}

const instance = z.object({
  Node: z.object({ Address: z.string(), Datacenter: z.optional(z.string()) }),
  Service: z.object({
    Service: z.string(),
    Address: z.string(),
    Port: z.number(),
    Connect: z.nullish(z.object({ Native: z.optional(z.boolean()) })),
    Proxy: z.nullish(z.object({ DestinationServiceName: z.optional(z.string()) })),
  }),
});

const instances = z.nullable(z.array(instance));
const queryAnswer = z.object({ Nodes: instances });

/** Parses `/v1/health/connect/<name>`. */
export function parseMeshInstances(body: unknown): readonly MeshInstance[] {
  return (instances.parse(body) ?? []).flatMap((one) => {
    const { Service: registered, Node: node } = one;
    const service =
      registered.Connect?.Native === true
        ? registered.Service
        : registered.Proxy?.DestinationServiceName;
    if (!service) return [];
    const address = { host: registered.Address || node.Address, port: registered.Port };
    return [{ address, datacenter: node.Datacenter ?? '', service }];
  });
}

/** Parses `/v1/query/<name>/execute`. */
export function parseQueryInstances(body: unknown): readonly MeshInstance[] {
  return parseMeshInstances(queryAnswer.parse(body).Nodes);
}

/**
 * Why a certificate with these URIs does not belong to the instance; `undefined` if it does. The
 * trust domain is not compared: the roots prove it, and it differs while clusters are merged.
 */
export function identityProblem(
  uris: readonly string[],
  { datacenter, service }: MeshInstance,
): string | undefined {
  const got = uris[0] ?? '';
  const host = readIdentity(got)?.host ?? '';
  const wanted = identityUri({ kind: 'service', host, datacenter, name: service });
  if (got.toLowerCase() === wanted.toLowerCase()) return undefined;
  return `peer certificate mismatch got ${got || 'no URI'}, want ${wanted}`;
}
