/**
 * Reads from the agent what the built-in gateway needs to carry the traffic of services: the trust
 * domain, the names and instances of services, their resolvers, and the shape of the federation.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { readShape, SHAPE_KIND, SHAPE_NAME, type Shape } from '../../model/federation/shape.ts';
import type { AgentHttp, Outages } from '../../wire/http/agent-client.ts';
import { api } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { connectPath, parseInstances } from './answers.ts';
import type { ServiceInstance } from './instances.ts';
import { type PeerTargets, parsePeerRoutes } from './peer-routes.ts';
import type { Resolver } from './snapshot.ts';

type Watch<Content> = (changed: (content: Content) => void) => () => void;

export interface MeshClient {
  readonly trustDomain: Watch<string>;
  readonly resolvers: Watch<ReadonlyMap<string, Resolver>>;
  readonly serviceNames: Watch<readonly string[]>;
  readonly shape: Watch<Shape>;
  readonly peers?: Watch<PeerTargets>;
  /** The roots of the mesh, by which the gateway recognizes people. Absent: it admits none. */
  readonly readRoots?: () => Promise<readonly string[]>;
  /** The marks of withdrawn certificates. */
  readonly withdrawnMarks?: Watch<ReadonlySet<string>>;
  /** Why one of these watches fails now; '' if none does. */
  problem(): string;
  /** The instances that accept mesh traffic: proxies, native services, terminating gateways. */
  instances(service: string, filter: string): Promise<readonly ServiceInstance[]>;
  /** Whether the token may read the service. Without the right, its instances are only hidden. */
  mayRead(service: string): Promise<boolean>;
}

/**
 * The wait of the blocking queries. It is short, because in Consul a change of the token's rights
 * ends no blocking query.
 */
const WAIT_S = 60;
/**
 * The pause between two reads of the names of all services. That list is long and changes often,
 * and is needed only to tell services from mistyped names.
 */
const NAMES_PAUSE_MS = 5_000;

/**
 * The pause between two reads of the routes to cluster peers. It is well below the time that a
 * server gives its gateways to learn of a new peer.
 */
const PEERS_PAUSE_MS = 250;

/** For reads whose failure is no cause of a refused connection. */
const UNCOUNTED: Outages = { failed: () => {}, read: () => {} };

const roots = z.object({ TrustDomain: z.string() });
const rootCertificates = z.object({ Roots: z.array(z.object({ RootCert: z.string() })) });
const bars = z.object({ Marks: z.array(z.string()) });
const names = z.nullable(z.record(z.string(), z.unknown()));
const subset = z.object({ Filter: z.optional(z.string()), OnlyPassing: z.optional(z.boolean()) });
const resolvers = z.nullable(
  z.array(
    z.object({
      Name: z.string(),
      DefaultSubset: z.optional(z.string()),
      Subsets: z.nullish(z.record(z.string(), subset)),
    }),
  ),
);
const described = z.nullable(
  z.array(z.object({ Name: z.string(), Meta: z.nullish(z.record(z.string(), z.unknown())) })),
);

export function createMeshClient(agent: AgentHttp): MeshClient {
  // A failed read is not logged by itself, since many gateways carry no services. It is named when
  // a connection is refused because of it.
  const problems = new Map<string, string>();
  const outages: Outages = {
    failed: (path, error) => void problems.set(path, `${path}: ${textOf(error)}`),
    read: (path) => void problems.delete(path),
  };
  const watch =
    <Content>(path: string, parse: (body: unknown) => Content, pauseMs = 0): Watch<Content> =>
    (changed) =>
      agent.watch(path, outages, (body) => changed(parse(body)), { waitS: WAIT_S, pauseMs });
  return {
    trustDomain: watch(
      api('GET /v1/connect/ca/roots', { stale: true }),
      (body) => roots.parse(body).TrustDomain,
    ),
    resolvers: watch(
      api('GET /v1/config/{kind}', { kind: 'service-resolver', stale: true }),
      parseResolvers,
    ),
    // The tags of all instances may not fit into the heap. Consul's agents ignore the parameter.
    serviceNames: watch(
      api('GET /v1/catalog/services', { stale: true, 'names-only': true }),
      (body) => Object.keys(names.parse(body) ?? {}),
      NAMES_PAUSE_MS,
    ),
    shape: watch(api('GET /v1/config/{kind}', { kind: SHAPE_KIND, stale: true }), parseShape),
    // An agent of Consul does not serve the routes to peers. That must not count as a problem of
    // the other reads.
    peers: (changed) =>
      agent.watch(
        api('GET /v1/internal/peering/routes', { stale: true }),
        UNCOUNTED,
        (body) => changed(parsePeerRoutes(body)),
        { waitS: WAIT_S, pauseMs: PEERS_PAUSE_MS },
      ),
    readRoots: async () => {
      const body = await agent.lookUp(api('GET /v1/connect/ca/roots', { stale: true }));
      return rootCertificates.parse(body).Roots.map(({ RootCert }) => RootCert);
    },
    withdrawnMarks: (changed) => watchMarks(agent, changed),
    problem: () => [...problems.values()].join('; '),
    instances: async (service, filter) =>
      parseInstances(await agent.lookUp(connectPath(service, filter))),
    mayRead: (service) =>
      agent
        .lookUp(
          api('GET /v1/config/{kind}/{name}', {
            kind: 'service-resolver',
            name: service,
            stale: true,
          }),
        )
        .then(
          () => true,
          (error: unknown) => !(error instanceof UnexpectedStatusError && error.status === 403),
        ),
  };
}

/** The leader's list goes on while the disk of the nearest server hangs, and that server's during an election. */
function watchMarks(agent: AgentHttp, changed: (marks: ReadonlySet<string>) => void): () => void {
  const lists = new Map<boolean, readonly string[]>();
  const ends = [true, false].map((stale) =>
    agent.watch(api('GET /v1/internal/connect/bars', { stale }), UNCOUNTED, (body) => {
      lists.set(stale, bars.parse(body).Marks);
      changed(new Set([...lists.values()].flat()));
    }),
  );
  return () => {
    for (const end of ends) end();
  };
}

export function parseShape(body: unknown): Shape {
  const entry = described.parse(body)?.find(({ Name }) => Name.toLowerCase() === SHAPE_NAME);
  return readShape(entry?.Meta ?? {}).shape;
}

/**
 * Parses only the subsets of the resolvers, because the built-in gateway has its own timeouts and
 * its own order of instances.
 */
function parseResolvers(body: unknown): ReadonlyMap<string, Resolver> {
  return new Map(
    (resolvers.parse(body) ?? []).map(({ Name, DefaultSubset = '', Subsets }) => {
      const subsets = Object.entries(Subsets ?? {}).map(
        ([name, { Filter = '', OnlyPassing = false }]) =>
          [name, { filter: Filter, onlyPassing: OnlyPassing }] as const,
      );
      const resolver: Resolver = {
        defaultSubset: DefaultSubset,
        subsets: Object.fromEntries(subsets),
        connectTimeoutMs: 0,
        loadBalancer: { policy: '', choiceCount: 0 },
      };
      return [Name, resolver];
    }),
  );
}
