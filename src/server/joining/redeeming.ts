/**
 * Redeems an invitation on the leader, and gives the new host its certificate, tokens and gossip
 * key. The invitation is first bound to the host's public key. All later steps can be repeated, so
 * the same host can ask again after a crash of either side.
 */

import { charterIn } from '../../federation/charter/charter.ts';
import {
  isTokenOf,
  tokenDescription,
  trustedAuthorities,
} from '../../federation/joining/access.ts';
import {
  createEndorser,
  endorse,
  isAuthorityOf,
  pinOf,
  signAgent,
  spkiOf,
} from '../../federation/joining/authority.ts';
import { JoinRefusal, nameViolation } from '../../federation/joining/invitation.ts';
import { serverAddresses } from '../../federation/joining/server-addresses.ts';
import { digestOf } from '../../federation/members/digest.ts';
import { passesFor } from '../../federation/members/passes.ts';
import { expulsionsIn, writeMember } from '../../federation/members/records.ts';
import { END_OF_TIME_MS } from '../../federation/withdrawals/ledger.ts';
import { ACLPolicyBatchDeleteRequest, ACLTokenBatchDeleteRequest } from '../../model/acl/acl.ts';
import { hostUseOf } from '../../model/acl/host-access.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import {
  Grant,
  isForNode,
  type RedeemReply,
  type RedeemRequest,
} from '../../model/federation/invitation.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { nodeByName } from '../../state/store/index.ts';
import { policies } from '../../state/store/read/acl.ts';
import { PkiError } from '../../wire/tls/pki/pki-error.ts';
import { readRequest } from '../../wire/tls/pki/request.ts';
import { endBlockGrants } from '../members/blocks.ts';
import { isMadeFor } from '../members/clearing.ts';
import { endFormerHolder } from '../members/replacing.ts';
import type { ChangesCharter } from '../primary/changes.ts';
import type { ChangesSecrets } from '../secrets/changes.ts';
import { hasJoined, keepMovedSites } from '../sites/membership.ts';
import { learnWithdrawals } from '../withdrawals/grants/enforcing.ts';
import { makeEntries } from '../withdrawals/grants/recording.ts';
import { storesOwnRows } from '../withdrawals/support.ts';
import { allTokens, writeDatacenterAccess, writeNodeToken } from './access-writes.ts';
import type { JoinDeps } from './host.ts';
import { type Host, obstacle, primaryGateways, primaryOf } from './host.ts';
import { hashOf, judged } from './maker.ts';
import {
  type InvitationRecord,
  statusOf,
  storeAuthority,
  storedAuthority,
  storedInvitation,
  storeInvitation,
} from './records.ts';

/** An invitation is revoked after this many tries with a wrong secret. */
const WRONG_TRIES_MAX = 5;
const ASK_AGAIN = 'get a new one with "mobius federation invite"';

type User = NonNullable<InvitationRecord['used']>;

export async function redeemInvitation(
  host: Host & ChangesCharter & ChangesSecrets,
  request: RedeemRequest,
): Promise<RedeemReply> {
  try {
    const record = await authenticated(host.deps, request);
    const spki = provenKey(record, request);
    if (expulsionsIn(host.deps.store.view()).some(({ Key }) => Key === digestOf(spki))) {
      throw new JoinRefusal('this host has the key of an expelled node: use an empty directory');
    }
    const used = { node: request.Node, keyHash: hashOf(spki) };
    if (record.kind === 'site')
      return { Grant: await siteGrant(host, record, used, spki), Refusal: '' };
    await bind(host, record, used, { spki, authorityPem: request.Authority });
    const own =
      record.kind === 'datacenter'
        ? await datacenterGrant(host, request)
        : await nodeGrant(host, record.kind, request.Node, spki);
    await storeInvitation(host.deps.raftApply, { ...record, used, granted: true });
    return { Grant: Grant.of({ ...commonGrant(host), ...own }), Refusal: '' };
  } catch (error) {
    if (!(error instanceof JoinRefusal || error instanceof PkiError)) throw error;
    return { Grant: null, Refusal: error.message };
  }
}

/**
 * Returns the invitation if the secret is right. A wrong secret and an unknown ID get the same
 * refusal.
 */
async function authenticated(deps: JoinDeps, { ID, Secret }: RedeemRequest) {
  const record = storedInvitation(deps.store.view(), ID);
  if (record?.secretHash === hashOf(Secret)) return record;
  if (record !== undefined && statusOf(record, deps.clock.now()).State === 'open') {
    const wrongTries = record.wrongTries + 1;
    const end = wrongTries >= WRONG_TRIES_MAX && {
      revoked: `after ${wrongTries} tries with a wrong secret`,
    };
    await storeInvitation(deps.raftApply, { ...record, wrongTries, ...end });
  }
  throw new JoinRefusal(
    `${deps.datacenter} does not know this invitation: it was altered, or ended long ago; ${ASK_AGAIN}`,
  );
}

/**
 * Checks that the request fits the invitation, and returns the public key that the caller has
 * proved to hold.
 */
function provenKey({ kind, name }: InvitationRecord, request: RedeemRequest): Buffer {
  const asked = isForNode(request.Kind) ? request.Node : request.Name;
  if (request.Kind !== kind || asked !== name) {
    throw new JoinRefusal(
      `the invitation is for the ${kind} ${name}, not for the ${request.Kind} ${asked}`,
    );
  }
  const violation = nameViolation('node', request.Node);
  if (violation !== undefined) throw new JoinRefusal(violation);
  const { spki } = readRequest(request.CSR);
  if (kind !== 'datacenter') return spki;
  if (isAuthorityOf(name, request.Authority) && spkiOf(request.Authority).equals(spki)) return spki;
  throw new JoinRefusal(`the CA of a new datacenter must be limited to the names of ${name}`);
}

/** What the caller has proved to hold. Only a datacenter has a CA. */
interface Proven {
  readonly spki: Buffer;
  readonly authorityPem: string;
}

async function bind(host: Host, record: InvitationRecord, used: User, proven: Proven) {
  const { deps } = host;
  const { id, kind, name } = record;
  const refused = (why: string) => new JoinRefusal(`the invitation ${why}; ${ASK_AGAIN}`);
  if (record.used !== undefined && !isRepetition(deps, record, used)) {
    throw refused(`was used already, by ${record.used.node}`);
  }
  const { revoked } = await judged(deps, record);
  if (revoked !== undefined) throw refused(`was revoked ${revoked}`);
  if (deps.clock.now() >= record.expiresAtMs)
    throw refused(`expired at ${statusOf(record, 0).ExpiresAt}`);
  const why = obstacle(host, kind, name);
  if (why !== undefined) throw new JoinRefusal(why);
  if (record.used !== undefined) return;
  if (isForNode(kind)) {
    const gossipKeys = () => [Buffer.from(host.gossipKey(), 'base64')];
    await endFormerHolder({ ...deps, gossipKeys }, name, proven.spki, belongingsOf(deps, name));
  }
  if (kind !== 'site') await deleteFormerTokens(deps, record);
  if (kind === 'datacenter') {
    await deleteFormerPermits(deps, name);
    await recordSuccession(deps, name, proven.authorityPem);
  }
  await storeInvitation(deps.raftApply, { ...record, used });
  deps.log.info('invitation used', { id, kind, name, node: used.node });
}

/**
 * Whether the host that has used the invitation asks again. That is refused once its datacenter was
 * removed or its token deleted.
 */
function isRepetition(deps: JoinDeps, record: InvitationRecord, { node, keyHash }: User): boolean {
  if (record.used?.keyHash !== keyHash || record.used.node !== node) return false;
  // A site that is still admitted does not get here.
  if (record.kind === 'site') return !record.granted;
  const datacenter = record.kind === 'datacenter' ? record.name : deps.datacenter;
  if (record.granted && charterIn(deps.store.view()).Removed.includes(datacenter)) return false;
  const own = tokenDescription(datacenter, `agent ${node}`);
  return !record.granted || allTokens(deps.store.view()).some((token) => purposeOf(token) === own);
}

/**
 * The node ID and tokens under this name. They belong to the former host, since the new one has not
 * started yet.
 */
function belongingsOf(deps: JoinDeps, Node: string) {
  const view = deps.store.view();
  const inGossip = [...(deps.lanMembers?.() ?? [])].find(({ name }) => name === Node);
  return {
    NodeID: inGossip?.tags['id'] ?? nodeByName(view, Node)?.ID ?? '',
    Tokens: allTokens(view)
      .filter((token) => isMadeFor({ Datacenter: deps.datacenter, Node }, token))
      .map(({ AccessorID }) => AccessorID),
  };
}

/**
 * Deletes the tokens of an earlier node or datacenter with the invited name, so that it keeps no
 * rights.
 */
async function deleteFormerTokens(deps: JoinDeps, { kind, name }: InvitationRecord) {
  const ofNode = tokenDescription(deps.datacenter, `agent ${name}`);
  const TokenIDs = allTokens(deps.store.view())
    .filter((token) =>
      kind === 'datacenter' ? isTokenOf(name, token) : token.Local && purposeOf(token) === ofNode,
    )
    .map(({ AccessorID }) => AccessorID);
  if (TokenIDs.length === 0) return;
  await deps.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
}

/**
 * Deletes the permits of an earlier datacenter with this name. Hosts of the new one could otherwise
 * fetch tokens with them. What the blocks of its hosts have allowed ends too.
 */
async function deleteFormerPermits(deps: JoinDeps, datacenter: string) {
  const permits = policies(deps.store.view()).result.flatMap(({ ID, Description }) => {
    const use = hostUseOf(Description);
    return use?.Datacenter === datacenter ? { ID, Node: use.Node } : [];
  });
  for (const Node of new Set(permits.map((one) => one.Node)))
    await endBlockGrants(deps, { Datacenter: datacenter, Node });
  const PolicyIDs = permits.map(({ ID }) => ID);
  if (PolicyIDs.length === 0) return;
  await deps.raftApply(COMMAND_TYPES.ACLPolicyDelete, ACLPolicyBatchDeleteRequest, { PolicyIDs });
}

/**
 * Sidecars refuse a removed datacenter by its name, which is about to be valid again. The removed one
 * may still run, and can sign for as long as its intermediate certificate lasts. The same entry ends the
 * shares for that name, in each datacenter.
 */
async function recordSuccession(deps: JoinDeps, Name: string, successorPem: string) {
  const view = deps.store.view();
  if (!charterIn(view).Removed.includes(Name) || !storesOwnRows(deps)) return;
  const removal = { Kind: 'datacenter', Name, is: 'withdrawn', UntilMs: END_OF_TIME_MS } as const;
  const entries = makeEntries(deps, [{ ...removal, Detail: pinOf(successorPem) }]);
  await learnWithdrawals({ ...deps, isPrimary: () => true }, entries);
}

/**
 * An untrusted site gets no secret: only where its hub is, and the certificate to expect there. A host
 * whose key is admitted already gets the same answer again.
 */
async function siteGrant(
  host: Host & ChangesSecrets,
  record: InvitationRecord,
  used: User,
  spki: Buffer,
) {
  const { store, datacenter: hub } = host.deps;
  const [name, key] = [record.name, spki.toString('base64')];
  if (!hasJoined(store.view(), name, key)) {
    await bind(host, record, used, { spki, authorityPem: '' });
    await host.changeSecrets('set-site', { name, hub, key, removed: false });
    await storeInvitation(host.deps.raftApply, { ...record, used, granted: true });
  }
  // During a rotation, servers still have certificates of the CA that the federation trusts.
  const trusted = trustedAuthorities(store.view(), hub).get(hub) ?? host.authority.certPem;
  return Grant.of({ Primary: hub, PrimaryGateways: primaryGateways(host), Authorities: [trusted] });
}

function commonGrant(host: Host): Partial<Grant> {
  return {
    Primary: primaryOf(host),
    GossipKey: host.gossipKey(),
    CertificateLifeMs: host.node.record.certificateLifeMs,
  };
}

async function datacenterGrant(
  host: Host & ChangesCharter & ChangesSecrets,
  request: RedeemRequest,
): Promise<Partial<Grant>> {
  const { deps } = host;
  const { Name: datacenter, Node: node, Authority: authorityPem } = request;
  const making = { random: deps.random, nowMs: deps.clock.now() };
  let endorser = storedAuthority(deps.store.view(), 'agent-ca-endorser');
  if (endorser === undefined) {
    endorser = createEndorser(making);
    await storeAuthority(deps.raftApply, 'agent-ca-endorser', endorser);
  }
  const tokens = await writeDatacenterAccess(deps, { datacenter, node, authorityPem });
  await keepMovedSites(host, deps.store.view(), datacenter);
  // A removed name is admitted only now that its certificate authority is replaced. Earlier, the
  // removed datacenter could have come back.
  await host.changeCharter('admit', { name: datacenter });
  return {
    ...tokens,
    PrimaryGateways: primaryGateways(host),
    Authorities: [...trustedAuthorities(deps.store.view(), deps.datacenter).values()],
    Endorsement: endorse(authorityPem, endorser, making),
    Endorser: endorser.certPem,
  };
}

async function nodeGrant(
  host: Host,
  role: 'server' | 'client',
  node: string,
  spki: Buffer,
): Promise<Partial<Grant>> {
  const { deps, authority } = host;
  const { record, files } = host.node;
  const passes = passesFor(deps.store.view(), spki);
  const subject = { role, node, spki, passes, datacenter: deps.datacenter };
  const making = { random: deps.random, nowMs: deps.clock.now() };
  const sinceMs = Math.floor(making.nowMs);
  await writeMember(deps.raftApply, { name: node, role, spki: spki.toString('base64'), sinceMs });
  const ofClient = {
    Servers: serverAddresses(deps.lanMembers?.() ?? [], 'gossip'),
    Authorities: [authority.certPem],
    Certificate: signAgent(subject, record.certificateLifeMs, authority, making),
    AgentToken: await writeNodeToken(deps, node),
  };
  if (role === 'client') return ofClient;
  return {
    ...ofClient,
    Authorities: [await files.read('trusted')],
    Endorsement: record.endorsement,
    DialsOut: record.dialsOut === true,
    PrimaryGateways: primaryGateways(host),
    GatewayToken: (await files.read('gatewayToken')).trim(),
    ReplicationToken: host.replicationToken(),
  };
}
