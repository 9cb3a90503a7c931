/**
 * `AutoConfig.InitialConfiguration`: sends a new client agent the settings of the datacenter, a
 * token and a certificate. The agent proves its identity with a JWT, which is checked like one of a
 * login. Error texts are Consul's.
 */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
import { compileAssertion } from '../../acl/login/assertions.ts';
import { type AuthMethod, type LoginDeps, LoginError } from '../../acl/login/auth-method.ts';
import { openJwtMethod } from '../../acl/login/jwt.ts';
import { ACLToken } from '../../model/acl/acl.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { requestedIdentity } from '../../model/ca/identity.ts';
import {
  type AclSettings,
  AclTokens,
  type AutoConfigRequest,
  AutoConfigResponse,
  SentSettings,
  sentCertificate,
  sentRoots,
} from '../../model/cluster/auto-config.ts';
import { NO_LEADER } from '../../rpc/errors.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { AUTO_CONFIG_INITIAL } from '../../rpc/methods/auto-encrypt.ts';
import { CONNECT_CA_ROOTS } from '../../rpc/methods/connect-ca.ts';
import type { TokenDeps } from './acl/tokens.ts';
import { newToken, storedToken } from './acl/tokens.ts';
import type { CaDeps } from './connect-ca.ts';
import { leafSigner, requireConnect } from './connect-ca.ts';
import type { AutoConfigSetup, ConsensusView } from './deps.ts';

const DISABLED = 'Auto Config is disabled';
/** These characters could end a text in a claim assertion, or begin an escape in it. */
const UNSAFE = /[`'"\\\s]/;

export interface AutoConfigDeps extends CaDeps, TokenDeps {
  /** Absent unless `auto_config.authorization.enabled` is set. */
  readonly autoConfig?: AutoConfigSetup | undefined;
}

export function autoConfigEndpoint(deps: AutoConfigDeps): ServedMethod {
  const { autoConfig: facts } = deps;
  if (facts === undefined) {
    return serve(AUTO_CONFIG_INITIAL, async () => {
      throw new RpcError(DISABLED);
    });
  }
  const authorized = authorizer(facts, deps);
  const sign = leafSigner(deps);
  return serve(AUTO_CONFIG_INITIAL, async (request) => {
    const { datacenter, consensus, rpc } = deps;
    if (request.Datacenter !== '' && request.Datacenter !== datacenter) {
      const target = JSON.stringify(request.Datacenter);
      throw new RpcError(
        `invalid datacenter ${target} - agent auto configuration cannot target a remote datacenter`,
      );
    }
    if (!isLed(consensus.view())) {
      // This call waits for a leader, so that agents that start along with their servers need not
      // try again.
      await rpc.call(CONNECT_CA_ROOTS, DCSpecificRequest.of({ Datacenter: datacenter }));
    }
    const { leading, leaderAddress } = consensus.view();
    if (!leading) {
      if (leaderAddress === null) throw new RpcError(NO_LEADER);
      return facts.callLeader(leaderAddress, { ...request, Datacenter: datacenter });
    }
    await authorized(request);
    return answerTo(deps, facts, sign, request);
  });
}

function isLed({ leading, leaderAddress }: ConsensusView): boolean {
  return leading || leaderAddress !== null;
}

type SignLeaf = ReturnType<typeof leafSigner>;
type Authorize = (request: AutoConfigRequest) => Promise<void>;

/** Rejects with an `RpcError` for an agent that may not have the name that it requests. */
function authorizer({ autoConfig }: AutoConfigSetup, deps: LoginDeps): Authorize {
  const { method, claimAssertions } = autoConfig.authorization;
  let opened: Promise<AuthMethod> | undefined;
  const open = (): Promise<AuthMethod> => {
    opened ??= openJwtMethod(method, deps).catch((error: unknown) => {
      // The identity provider may be reachable again at the next request.
      opened = undefined;
      throw error;
    });
    return opened;
  };
  return async (request) => {
    const { selectable } = await open()
      .then((jwt) => jwt.verify(request.JWT))
      .catch((cause: unknown) => {
        if (!(cause instanceof LoginError)) throw cause;
        throw denied(`Failed JWT authorization: ${cause.message}`, cause);
      });
    const names = {
      node: request.Node,
      segment: request.Segment,
      partition: request.Partition || 'default',
    };
    for (const [field, name] of Object.entries(names)) {
      if (UNSAFE.test(name)) {
        throw new RpcError(`Invalid request field. ${field} = \`${name}\``);
      }
    }
    for (const assertion of claimAssertions) {
      if (!compileAssertion(assertion, names)(selectable)) {
        throw denied('Failed JWT claim assertion');
      }
    }
    if (request.CSR !== '') requireOwnName(request);
  };
}

function denied(why: string, cause?: Error): RpcError {
  return new RpcError(`${PERMISSION_DENIED}: ${why}`, { cause });
}

/** An agent gets a certificate only for the name that its JWT allows. */
function requireOwnName({ CSR, Node }: AutoConfigRequest): void {
  const identity = requestedIdentity(CSR);
  if (identity?.kind !== 'agent') throw new RpcError('SPIFFE ID is not an Agent ID');
  if (identity.name === Node) return;
  throw new RpcError(
    `Spiffe ID agent name (${identity.name}) of the certificate signing request is not for the ` +
      `correct node (${Node})`,
  );
}

async function answerTo(
  deps: AutoConfigDeps,
  facts: AutoConfigSetup,
  sign: SignLeaf,
  { Node, Segment, Partition, CSR }: AutoConfigRequest,
): Promise<AutoConfigResponse> {
  if (Node === '') throw new RpcError('Cannot generate auto config response without a node name');
  // The token comes last: an agent without a certificate asks again, and each time would leave one.
  const certified = await certificatesFor(deps, facts, sign, CSR);
  const { ACL = null, ...settings } = facts.settings();
  const Config = SentSettings.of({
    ...settings,
    NodeName: Node,
    SegmentName: Segment,
    Partition,
    ACL: ACL === null || deps.acls === null ? ACL : await withToken(deps, ACL, Node),
  });
  return AutoConfigResponse.of({ ...certified, Config });
}

/** The certificate of the agent, if it requests one, and the CAs that it must trust. */
async function certificatesFor(
  deps: AutoConfigDeps,
  facts: AutoConfigSetup,
  sign: SignLeaf,
  CSR: string,
): Promise<Partial<AutoConfigResponse>> {
  if (CSR !== '') requireConnect(deps);
  if (!deps.connect.enabled) return {};
  const { datacenter: Datacenter } = deps;
  const Certificate = CSR === '' ? null : sentCertificate(await sign('', CSR));
  const roots = await deps.rpc.call(CONNECT_CA_ROOTS, DCSpecificRequest.of({ Datacenter }));
  return {
    Certificate,
    CARoots: sentRoots(roots),
    ExtraCACertificates: facts.configuredCaPem(),
  };
}

/** Adds a new token with the rights of the node. */
async function withToken(
  deps: AutoConfigDeps,
  settings: AclSettings,
  node: string,
): Promise<AclSettings> {
  const { datacenter } = deps;
  const replication = deps.replication();
  if (replication !== undefined && !replication.acls?.localTokens()) {
    throw new RpcError(
      'Agent Auto Configuration requires local token usage to be enabled in this datacenter: ' +
        datacenter,
    );
  }
  const token = ACLToken.of({
    Description: `Auto Config Token for Node ${JSON.stringify(node)}`,
    Local: true,
    NodeIdentities: [{ NodeName: node, Datacenter: datacenter }],
  });
  const { SecretID } = await storedToken(deps, newToken(deps, deps.store.view(), token));
  return { ...settings, Tokens: AclTokens.of({ Agent: SecretID }) };
}
