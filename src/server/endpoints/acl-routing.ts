/**
 * Decides which calls about tokens a secondary datacenter forwards to its primary. Global tokens
 * are written in the primary, which also checks the caller's rights. Local tokens are written where
 * they are valid.
 */

import { ACL_DISABLED } from '../../acl/errors.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { RpcError, type RpcMethod, type ServedMethod } from '../../rpc/method.ts';
import { hasTokens } from '../../rpc/tokens/secondary-tokens.ts';
import { hasJoined } from '../../state/fsm/primary-join.ts';
import { tokenByAccessor } from '../../state/store/index.ts';
import type { Needs, ReplicatedAcls, ReplicationAccess } from './deps.ts';

interface Place extends ReplicationAccess {
  /** Whether this datacenter may have local tokens. */
  readonly localTokens: boolean;
  /** Whether the store contains any token yet. */
  readonly hasTokens: boolean;
  readonly accessorIsLocal: (accessor: string) => boolean;
}

type Decision = 'here' | 'primary';

const NO_LOCAL_TOKENS = 'Local tokens are disabled';
export const NO_AUTH_METHODS = 'Token replication is required for auth methods to function';

interface TokenRequest {
  readonly ACLToken: ACLToken;
  readonly TokenID: string;
}

const RULES: Readonly<Record<string, (request: TokenRequest, place: Place) => Decision>> = {
  'ACL.BootstrapTokens': () => refused(ACL_DISABLED),
  'ACL.TokenSet': ({ ACLToken: { Local } }, { localTokens }) => {
    if (!Local) return 'primary';
    return localTokens ? 'here' : refused(NO_LOCAL_TOKENS);
  },
  'ACL.TokenClone': ({ ACLToken: { AccessorID } }, place) => ofToken(AccessorID, place),
  'ACL.TokenDelete': ({ TokenID }, place) => ofToken(TokenID, place),
  'ACL.TokenRead': reads,
  'ACL.TokenList': reads,
  'ACL.TokenBatchRead': reads,
  'ACL.Login': logsIn,
  'ACL.Logout': logsIn,
  'ACL.OIDCAuthURL': logsIn,
  'ACL.OIDCCallback': logsIn,
  'ACL.OIDCDevice': logsIn,
  'ACL.OIDCDeviceToken': logsIn,
  'ACL.AuthMethodSet': logsIn,
  'ACL.AuthMethodRead': logsIn,
  'ACL.AuthMethodList': logsIn,
  'ACL.AuthMethodDelete': logsIn,
  'ACL.BindingRuleSet': logsIn,
  'ACL.BindingRuleRead': logsIn,
  'ACL.BindingRuleList': logsIn,
  'ACL.BindingRuleDelete': logsIn,
  // The session of a guest is a local token.
  'People.Invite': (_, { localTokens }) => (localTokens ? 'here' : refused(NO_LOCAL_TOKENS)),
};

type RoutingDeps = Needs<'replication' | 'store' | 'rpc'>;

function refused(text: string): never {
  throw new RpcError(text);
}

function ofToken(accessor: string, { accessorIsLocal }: Place): Decision {
  return accessorIsLocal(accessor) ? 'here' : 'primary';
}

function reads(_: unknown, { localTokens, hasTokens: some }: Place): Decision {
  return localTokens && some ? 'here' : 'primary';
}

function logsIn(_: unknown, { localTokens }: Place): Decision {
  return localTokens ? 'here' : refused(NO_AUTH_METHODS);
}

/** The same methods, but calls about tokens are forwarded to the primary where necessary. */
export function withPrimary(
  deps: RoutingDeps,
  methods: readonly ServedMethod[],
): readonly ServedMethod[] {
  const { store, rpc } = deps;
  const accessorIsLocal = (accessor: string): boolean =>
    tokenByAccessor(store.view(), accessor).result?.Local === true;
  const place = (replication: ReplicationAccess, acls: ReplicatedAcls): Place => {
    const view = store.view();
    const some = hasTokens(view);
    // Tokens from before this datacenter joined the primary still belong to it.
    const localTokens = acls.localTokens() || (some && !hasJoined(view, replication.primary));
    return { ...replication, localTokens, hasTokens: some, accessorIsLocal };
  };
  return methods.map((served) => {
    const rule = Object.hasOwn(RULES, served.method.name) ? RULES[served.method.name] : undefined;
    if (rule === undefined) return served;
    const method = served.method as RpcMethod<object, unknown>;
    return {
      method: served.method,
      handle: (request, origin) => {
        const replication = deps.replication();
        if (replication?.acls === undefined) return served.handle(request, origin);
        if (rule(request as TokenRequest, place(replication, replication.acls)) === 'here')
          return served.handle(request, origin);
        // Local tokens of the primary are not valid here.
        const which = method.name === 'ACL.TokenList' ? { IncludeLocal: false } : {};
        const passedOn = { ...(request as object), ...which, Datacenter: replication.primary };
        return rpc.call(method, passedOn, origin.signal, origin.hops);
      },
    };
  });
}
