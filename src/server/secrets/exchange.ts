/**
 * Both sides of the call with which two leaders merge their records of secrets. They compare
 * digests first, and send the record only if these differ.
 *
 * The call dials the datacenter by name through the gateways, which needs no gossip. So it also
 * reaches a datacenter that has missed a new gossip key.
 */

import { checkedJson } from '../../base/json/checked.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { anyServerEntry } from '../../federation/join-addresses.ts';
import { tokenDescription } from '../../federation/joining/access.ts';
import {
  digestWithoutSites,
  sharedSecretsDigest,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import type { Member } from '../../model/cluster/member.ts';
import { type ExchangeReply, ExchangeRequest } from '../../model/federation/rotation.ts';
import { NO_LEADER } from '../../rpc/errors.ts';
import { RpcError, type RpcOrigin } from '../../rpc/method.ts';
import { SECRETS_EXCHANGE } from '../../rpc/methods/secrets.ts';
import { denied } from '../../rpc/needs.ts';
import { ROWS } from '../../state/rows/table.ts';
import { readable } from '../endpoints/read.ts';
import { keepReplicationToken, publishedTokens } from './delivering.ts';
import { aliveIn, learn, type SecretsCaller, takesPart, writesGlobally } from './keeping.ts';
import { readinessOf } from './readiness.ts';

export async function answerExchange(
  deps: SecretsCaller,
  request: ExchangeRequest,
  { tls, signal, hops = 0 }: RpcOrigin,
): Promise<ExchangeReply> {
  const { From } = request;
  const isPassedOn = tls !== undefined && deps.isServerOf(tls, deps.datacenter);
  if (tls === undefined || !(isPassedOn || deps.isServerOf(tls, From))) throw denied();
  const { leading, leader } = deps.router();
  if (!leading) {
    if (leader === null || isPassedOn) throw new RpcError(NO_LEADER);
    return deps.pool.call(leader, SECRETS_EXCHANGE, request, { signal, hops: hops + 1 });
  }
  await readable(deps, { AllowStale: false, RequireConsistent: false });
  if (charterIn(deps.store.view()).Removed.includes(From)) throw denied();
  await take(deps, request.Facts);
  const view = deps.store.view();
  const facts = sharedSecretsIn(view);
  const Digest = sharedSecretsDigest(facts);
  const tokens = writesGlobally(deps) ? publishedTokens(view) : undefined;
  // A caller of a release without sites would never reach `Digest`, and its rotation would wait for that.
  const lacksOnlySites = request.Digest === digestWithoutSites(facts);
  return {
    Digest: lacksOnlySites ? request.Digest : Digest,
    Facts: Digest === request.Digest ? '' : JSON.stringify(facts),
    ReplicationToken: tokens?.present(tokenDescription(From, 'replication'))?.SecretID ?? '',
    Readiness: request.Survey ? readinessOf(deps) : null,
  };
}

/**
 * Merges the state of the federation's secrets with the leader of `datacenter`, in both directions.
 * With `readiness`, the reply also says how far that datacenter has carried out the running
 * rotation.
 */
export async function exchangeWith(
  deps: SecretsCaller,
  datacenter: string,
  wanted: 'facts' | 'readiness',
  signal: AbortSignal,
): Promise<ExchangeReply> {
  const known = () => sharedSecretsIn(deps.store.view());
  const ask = async (json: string): Promise<ExchangeReply> => {
    const own = { From: deps.datacenter, Digest: sharedSecretsDigest(known()), Facts: json };
    const request = ExchangeRequest.of({ ...own, Survey: wanted === 'readiness' });
    const server = anyServerEntry(datacenter);
    const reply = await deps.pool.call(server, SECRETS_EXCHANGE, request, { signal });
    await take(deps, reply.Facts);
    if (reply.ReplicationToken !== '' && datacenter === deps.role.primaryDatacenter) {
      await keepReplicationToken(deps, reply.ReplicationToken);
    }
    return reply;
  };
  const reply = await ask('');
  return reply.Digest === sharedSecretsDigest(known()) ? reply : ask(JSON.stringify(known()));
}

/** Gives the sites to the leader of `datacenter`, and rejects unless that has stored them. */
export async function tellOfSites(deps: SecretsCaller, datacenter: string, signal: AbortSignal) {
  const { Digest } = await exchangeWith(deps, datacenter, 'facts', signal);
  if (Digest !== digestWithoutSites(sharedSecretsIn(deps.store.view()))) return;
  throw new Error(`the leader of ${datacenter} runs a release that knows no sites`);
}

async function take(deps: SecretsCaller, json: string): Promise<void> {
  if (json !== '')
    await learn(deps, checkedJson(ROWS.sharedSecrets.shape, json, 'the facts of another server'));
}

/**
 * Returns the datacenters with which this leader synchronizes the state of the federation's
 * secrets. A secondary asks its primary (`partners`). The primary, and a secondary whose primary
 * does not answer, ask the datacenters that gossip does not show (`substitutes`): these may have
 * another gossip key, and another primary.
 */
export function exchangePartners(deps: SecretsCaller) {
  const { role, store } = deps;
  const primary = role.primaryDatacenter;
  const asksPrimary = !role.isPrimary && serversOf(deps, primary).every(takesPart);
  const { Removed } = charterIn(store.view());
  const unseen = sharedSecretsIn(store.view())
    .datacenters.map(([name]) => name)
    .filter((name) => ![deps.datacenter, primary, ...Removed].includes(name))
    .filter((name) => serversOf(deps, name).length === 0);
  return { partners: asksPrimary ? [primary] : [], substitutes: unseen };
}

/** The servers of `datacenter` that are alive in the WAN pool. */
export function serversOf({ views }: SecretsCaller, datacenter: string): readonly Member[] {
  return aliveIn(views.wan).filter(({ tags }) => tags['dc'] === datacenter);
}
