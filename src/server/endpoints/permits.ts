/**
 * Serves `mobius permit` (the methods `HostAccess.…`). A permit lets one host use the name of one
 * service. Only `acl:write` makes a permit. With its own token a host gets the
 * tokens of the permits that it has, and a host of `start` one for DNS, which only reads. It writes
 * no intention.
 */

import { createHash } from 'node:crypto';
import { ACL_DISABLED, PERMISSION_DENIED } from '../../acl/errors.ts';
import { WorkQueue } from '../../base/work-queue.ts';
import {
  DISCOVERY_POLICY,
  type PolicyContent,
  tokenDescription,
} from '../../federation/joining/access.ts';
import { ownPeopleViolation } from '../../federation/sites/misread-callers.ts';
import {
  type Allowing,
  allowCallers,
  allowingOf,
  disownCallers,
  entriesAt,
  exportToPeerCallers,
} from '../../federation/sites/peer-callers.ts';
import { isWithdrawn } from '../../federation/withdrawals/ledger.ts';
import {
  ACLPolicyBatchDeleteRequest,
  type ACLToken,
  ACLTokenBatchDeleteRequest,
} from '../../model/acl/acl.ts';
import {
  callersViolation,
  type HostToken,
  type HostTokenRequest,
  type HostUse,
  hostUseDescription,
  hostUseOf,
  NO_PERMIT,
  ownNameViolation,
  PermitRequest,
} from '../../model/acl/host-access.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import { parseCaller } from '../../model/intention/caller.ts';
import { COMMAND_OWNER } from '../../model/intention/owners.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import {
  HOST_DISOWN,
  HOST_EXPOSE,
  HOST_KEEPERS,
  HOST_PERMIT,
  HOST_REVOKE,
  HOST_TOKEN,
} from '../../rpc/methods/permits.ts';
import { isStarted } from '../../rpc/permits/gateway.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import {
  policies,
  policyById,
  policyByName,
  roleById,
  tokenBySecret,
  tokens,
} from '../../state/store/read/acl.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { serveWrite } from '../history/authors.ts';
import { createManagedToken, writePolicy } from '../joining/access-writes.ts';
import type { JoinDeps } from '../joining/host.ts';
import { isCurrentDevice } from '../sites/followed-lists.ts';
import { readMeshId, scopedName } from '../withdrawals/grants/names.ts';
import { readable } from './read.ts';
import { storedEntries } from './stored-entries.ts';

export function permitEndpoints(deps: JoinDeps): readonly ServedMethod[] {
  const changes = new WorkQueue();
  /** One at a time: a permit has one token, and none is made for a permit that is being revoked. */
  const oneAtATime = <T>(change: () => Promise<T>): Promise<T> => {
    if (deps.acls === null) throw new RpcError(ACL_DISABLED);
    return changes.run(async () => {
      await readable(deps, { AllowStale: false, RequireConsistent: true });
      return change();
    });
  };
  const grant = async (
    deps: JoinDeps,
    request: PermitRequest,
    allowing: Allowing,
    deviceOrigin = '',
  ) => {
    const made = await oneAtATime(() => {
      refuseOutdatedDevice(deps, request.Use, deviceOrigin);
      return permit(deps, request, allowing);
    });
    // Each datacenter has its own peers and exports. A slow one must not hold up other permits.
    const { Use, Allow, Token } = request;
    if (Use.Datacenter !== deps.datacenter)
      await exportToPeerCallers(entriesAt(deps.rpc, Use.Datacenter, Token), Use.Service, Allow);
    return made;
  };
  return [
    serveWrite(deps, HOST_PERMIT, (deps, request) =>
      grant(deps, request, { owner: COMMAND_OWNER }),
    ),
    serveWrite(deps, HOST_EXPOSE, (deps, request) =>
      grant(deps, request, allowingOf(request.Use, request), request.DeviceOrigin),
    ),
    serveWrite(deps, HOST_DISOWN, (deps, { Use, Owners }) =>
      oneAtATime(() => disownCallers(storedEntries(deps), Use.Service, Owners)),
    ),
    serveWrite(deps, HOST_REVOKE, (deps, { Use }) => oneAtATime(() => revoke(deps, Use))),
    serve(HOST_KEEPERS, async ({ Use, Instances }) => {
      await readable(deps, { AllowStale: false, RequireConsistent: true });
      return listKeepers(deps, Use, Instances);
    }),
    serve(HOST_TOKEN, (request) => ownToken(deps, request)),
  ];
}

/** A host reads the list from its own store, which lags after a start and while its disk is full. */
function refuseOutdatedDevice({ store, datacenter }: JoinDeps, use: HostUse, origin: string): void {
  if (origin === '' || use.Datacenter !== datacenter) return;
  if (!isCurrentDevice(store.view(), use.Service, origin))
    throw new RpcError(`${use.Node} does not have the latest list of its group yet`);
}

/** Names of nodes may have characters that those of policies may not. */
function policyName(use: HostUse): string {
  const hash = createHash('sha256').update(hostUseDescription(use)).digest('hex').slice(0, 20);
  return `host-${use.Service || 'dns'}-${hash}`;
}

function policyOf(use: HostUse): PolicyContent {
  const named = { Name: policyName(use), Description: hostUseDescription(use) };
  if (use.Service === '') {
    return { ...named, Rules: 'query_prefix "" { policy = "read" }\n', Datacenters: null };
  }
  const rule = (name: string): string => `service "${name}" { policy = "write" }\n`;
  const Rules = rule(use.Service) + rule(`${use.Service}-sidecar-proxy`);
  return { ...named, Rules, Datacenters: [use.Datacenter] };
}

/**
 * The token of one instance has `service:write` to register it, but that right would also let it write
 * the config entries of its name, which apply in all datacenters. Throws for a token that has only
 * permits, or in a datacenter of `start` only permits and service identities.
 */
export function refuseServiceToken(reader: StoreReader, secret: string): void {
  const token = tokenBySecret(reader, secret).result;
  if (token === null) return;
  const holders = [
    token,
    ...(token.Roles ?? []).flatMap(({ ID }) => roleById(reader, ID).result ?? []),
  ];
  const hasIdentity = holders.some(
    (one) => !!(one.ServiceIdentities?.length || one.TemplatedPolicies?.length),
  );
  if (hasIdentity && !isStarted(reader)) return;
  const own = holders
    .flatMap(({ Policies }) => Policies ?? [])
    .flatMap(({ ID }) => policyById(reader, ID).result ?? [])
    .filter(({ Name }) => Name !== DISCOVERY_POLICY.Name);
  const isPermit = ({ Name, Description, Rules }: (typeof own)[number]): boolean => {
    const use = hostUseOf(Description);
    return use !== undefined && Name === policyName(use) && Rules === policyOf(use).Rules;
  };
  if ((own.length === 0 && !hasIdentity) || !own.every(isPermit)) return;
  const what = hasIdentity ? 'an identity is for instances' : 'a permit is for one datacenter';
  throw new RpcError(
    `${PERMISSION_DENIED}: ${what}, and config entries apply in all datacenters: use a token whose policy has "write" for the service`,
  );
}

function stored(reader: StoreReader, use: HostUse) {
  const policy = policyByName(reader, policyName(use)).result;
  if (policy === null) return { policy, own: [] };
  const filter = { local: false, global: true, policy: policy.ID, role: '', method: '' };
  const own = tokens(reader, filter).result.filter(
    (token) => purposeOf(token) === hostUseDescription(use),
  );
  return { policy, own };
}

function shown(use: HostUse, { AccessorID, SecretID }: ACLToken): HostToken {
  return { Policy: policyName(use), AccessorID, SecretID, IsNew: false };
}

function noPermit({ Datacenter, Node, Service }: HostUse): RpcError {
  return new RpcError(`${PERMISSION_DENIED}: ${Node} in ${Datacenter} ${NO_PERMIT} ${Service}`);
}

async function permit(
  deps: JoinDeps,
  { Use, Allow, Renews }: PermitRequest,
  allowing: Allowing,
): Promise<HostToken> {
  const violation =
    Use.Service === '' && Allow.length === 0
      ? undefined
      : (ownNameViolation(Use.Service) ??
        callersViolation(Allow) ??
        Allow.map((one) => ownPeopleViolation(deps.store.view(), parseCaller(one))).find(Boolean));
  if (violation !== undefined) throw new RpcError(violation);
  const { policy, own } = stored(deps.store.view(), Use);
  if (policy === null && Renews) throw noPermit(Use);
  // This refuses a caller that has another intention, and does so before anything is written.
  await allowCallers(storedEntries(deps), Use.Service, Allow, allowing);
  if (Use.Datacenter === deps.datacenter)
    await exportToPeerCallers(storedEntries(deps), Use.Service, Allow);
  if (own[0] !== undefined) return shown(Use, own[0]);
  const links = [
    policy ?? (await writePolicy(deps, policyOf(Use))),
    policyByName(deps.store.view(), DISCOVERY_POLICY.Name).result ??
      (await writePolicy(deps, DISCOVERY_POLICY)),
  ];
  const Policies = links.map(({ ID }) => ({ ID, Name: '' }));
  const Description = hostUseDescription(Use);
  const token = await createManagedToken(deps, { Description, Policies });
  return { ...shown(Use, token), IsNew: policy === null };
}

async function revoke(deps: JoinDeps, use: HostUse): Promise<boolean> {
  const { policy, own } = stored(deps.store.view(), use);
  if (policy === null) return false;
  const TokenIDs = own.map(({ AccessorID }) => AccessorID);
  await deps.raftApply(COMMAND_TYPES.ACLTokenDelete, ACLTokenBatchDeleteRequest, { TokenIDs });
  const PolicyIDs = [policy.ID];
  await deps.raftApply(COMMAND_TYPES.ACLPolicyDelete, ACLPolicyBatchDeleteRequest, { PolicyIDs });
  return true;
}

/** A host that is stopped has a permit and no instance. One that has lost its permit stays in the catalog. */
function listKeepers(deps: JoinDeps, own: HostUse, instances: readonly HostUse[]) {
  const view = deps.store.view();
  const hasLost = (use: HostUse): boolean =>
    isWithdrawn(view, 'permit', scopedName(readMeshId(view), policyName(use)));
  const places = [deps.datacenter, ...deps.datacenters()];
  const permitted = policies(view)
    .result.flatMap(({ Description }) => hostUseOf(Description) ?? [])
    .filter(({ Datacenter, Service }) => Service === own.Service && places.includes(Datacenter));
  return [...instances.filter((use) => !hasLost(use)), ...permitted].filter(
    (use) => hostUseDescription(use) !== hostUseDescription(own),
  );
}

/** What a host gets is global and never expires. No operator has granted the one for DNS. */
function holderRefusal(token: ACLToken | null | undefined, use: HostUse): string | undefined {
  const { Datacenter, Node, Service } = use;
  const isOfNode = token?.NodeIdentities?.some(
    (one) => one.NodeName === Node && one.Datacenter === Datacenter,
  );
  if (!token || !isOfNode) return `this is not the token of ${Node}`;
  if (token.ExpirationTime || token.AuthMethod) {
    return 'a token that expires, or is from a login, gets no lasting one';
  }
  const isManaged = purposeOf(token) === tokenDescription(Datacenter, `agent ${Node}`);
  if (Service !== '' || isManaged) return undefined;
  return `only the token that "start" has made for ${Node} gets one for DNS`;
}

async function ownToken(deps: JoinDeps, request: HostTokenRequest): Promise<HostToken> {
  if (deps.acls === null) throw new RpcError(ACL_DISABLED);
  const Use = { ...request.Use, Datacenter: deps.datacenter };
  const refusal = holderRefusal(await deps.acls.tokenOf(request.Token), Use);
  if (refusal !== undefined) throw new RpcError(`${PERMISSION_DENIED}: ${refusal}`);
  const [known] = stored(deps.store.view(), Use).own;
  if (known !== undefined) return shown(Use, known);
  // Only servers of `start` act for their hosts.
  const Token = deps.inviting?.replicationToken();
  if (Token === undefined) throw noPermit(Use);
  return deps.rpc.call(HOST_PERMIT, PermitRequest.of({ Use, Renews: Use.Service !== '', Token }));
}
