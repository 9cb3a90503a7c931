/**
 * Tells a gateway that runs in its own process which certificates may have a tunnel. Such a gateway
 * has no store, so it follows its agent's list of removed datacenters and expelled servers over
 * HTTP.
 */

import { X509Certificate } from 'node:crypto';
import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS } from '../../base/time.ts';
import { Expulsion } from '../../model/federation/membership.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { AgentHttp } from '../../wire/http/agent-client.ts';
import { api } from '../../wire/http/api.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pauseUnless } from '../../world/pause.ts';
import { tunnelRemoval } from '../charter/removed-text.ts';
import type { AgentClientOptions } from '../gateway/agent-client.ts';
import { certificateRefusal } from '../members/check.ts';
import type { TunnelTrust } from './tunnel.ts';

const PATH = api('GET /v1/internal/barred', { stale: true });
/**
 * The pause before an agent that has no such list is asked again. It may be upgraded while the
 * gateway runs.
 */
const UNSUPPORTED_PAUSE_MS = MINUTE_MS;

/** A list in the agent's answer, which has `null` for an empty one. */
const listOf = <Item extends z.ZodMiniType>(item: Item) =>
  z.pipe(
    z.nullable(z.array(item)),
    z.transform((items) => items ?? []),
  );
const texts = listOf(z.string());
const Answer = z.object({
  Removed: texts,
  Expelled: listOf(
    z.object({
      Datacenter: z.string(),
      Key: z.string(),
      PublicKey: z.string(),
      Authorities: texts,
      Servers: texts,
    }),
  ),
});

interface Known {
  readonly removed: readonly string[];
  readonly expulsions: readonly Expulsion[];
}

/**
 * Returns the rules for which certificates may have a tunnel, kept current by watching the agent's
 * list of removed datacenters and expelled servers. They refuse all tunnels until the agent has
 * answered. If the agent stops later, its last answer stays in use.
 */
export function followedTrust(
  agent: AgentClientOptions,
  material: TunnelTrust['material'],
  signal: AbortSignal,
): TunnelTrust {
  let known: Known | undefined;
  let trusted: readonly string[] = [];
  void follow(agent, signal, (news) => {
    known = news ?? known ?? { removed: [], expulsions: [] };
  });
  return {
    material: async () => {
      const read = await material();
      trusted = read.caPem;
      return read;
    },
    expulsions: () => known?.expulsions ?? [],
    refusal: ({ peer }, datacenter) => {
      if (known === undefined) return 'the gateway waits for its agent to say who is a member';
      const { removed, expulsions } = known;
      const removal = tunnelRemoval(removed, datacenter);
      if (removal !== undefined || expulsions.length === 0) return removal;
      try {
        const facts = { expulsions, trusted, ofMesh: [], isClient: () => false };
        return certificateRefusal(new X509Certificate(peer?.der ?? ''), facts);
      } catch (error) {
        return `the certificate cannot be checked: ${textOf(error)}`;
      }
    },
  };
}

/**
 * Calls `learned` with each new list, or with `undefined` if the agent or its server keeps no such
 * list.
 */
async function follow(
  { client, clock, log }: AgentClientOptions,
  signal: AbortSignal,
  learned: (news: Known | undefined) => void,
): Promise<void> {
  const agent = new AgentHttp(client, clock);
  for (let round = 0; !signal.aborted; round += 1) {
    await new Promise<void>((resolve) => {
      const end = (): void => {
        signal.removeEventListener('abort', end);
        stop();
        resolve();
      };
      // A failure is not logged here, because the gateway's other watches report an agent that does
      // not answer.
      const failed = (_: string, error: unknown): void => {
        if (isUnsupported(error)) end();
      };
      const stop = agent.watch(PATH, { failed, read: () => {} }, (body) => learned(knownOf(body)));
      signal.addEventListener('abort', end);
    });
    if (signal.aborted) return;
    if (round === 0) log.warn('tunnels check no membership: the agent or a server has no record');
    learned(undefined);
    await pauseUnless(signal, clock, UNSUPPORTED_PAUSE_MS);
  }
}

function isUnsupported(error: unknown): boolean {
  if (!(error instanceof UnexpectedStatusError)) return false;
  return error.status === 404 || isUnknownMethod(error.body);
}

function knownOf(body: unknown): Known {
  const { Removed, Expelled } = Answer.parse(body);
  const expulsions = Expelled.map(({ Datacenter, Key, ...seal }) =>
    Expulsion.of({ Datacenter, Node: 'a node', Key, Seal: seal.PublicKey === '' ? null : seal }),
  );
  return { removed: Removed, expulsions };
}
