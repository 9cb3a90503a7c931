/** `ConnectCA.*` on a server. Intermediates are signed in the primary datacenter only. */

import { charterIn } from '../../federation/charter/charter.ts';
import { CAConfiguration, type IssuedCert } from '../../model/ca/connect-ca.ts';
import { isVault, readProviderConfig } from '../../model/ca/provider-config.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import {
  CONNECT_CA_CONFIGURATION_GET,
  CONNECT_CA_CONFIGURATION_SET,
  CONNECT_CA_RENEW,
  CONNECT_CA_ROOTS,
  CONNECT_CA_SIGN,
  CONNECT_CA_SIGN_INTERMEDIATE,
  PRIMARY_CA_SIGN_INTERMEDIATE,
} from '../../rpc/methods/connect-ca.ts';
import { caConfiguration, caRoots } from '../../state/store/index.ts';
import { TRUST_DOMAIN } from '../ca/certificates.ts';
import type { ChangesCa } from '../ca/changes.ts';
import { type LeafDeps, type LeafTerms, signLeaf } from '../ca/leaf.ts';
import { LeafNumbers, randomLeafNumbers } from '../ca/leaf-numbers.ts';
import { signForSecondary } from '../ca/primary.ts';
import { RequestLimit } from '../ca/request-limit.ts';
import { signLeafInVault } from '../ca/vault/leaf.ts';
import { findRenewalTerms, identifyApplicant, noteHolder } from '../withdrawals/holders.ts';
import { storesOwnRows } from '../withdrawals/support.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { answerRead, readable } from './read.ts';

const NOT_ENABLED = 'Connect must be enabled in order to use this endpoint';
const NOT_RENEWABLE = 'only a leader that can write may sign this certificate';
const NOT_PRIMARY = 'not the primary datacenter';

/** As Consul logs them. */
const CHANGES = {
  updated: 'CA provider config updated',
  rotated: 'CA rotated to new root under provider',
} as const;

export interface CaDeps
  extends WriteDeps,
    Needs<'replication' | 'connect' | 'rpc' | 'log' | 'world' | 'lanMembers'> {
  /** The domain in the names of servers. Absent: `consul`. */
  readonly domain?: string;
}

export function connectCaEndpoints(deps: CaDeps & ChangesCa): readonly ServedMethod[] {
  const signLimited = leafSigner(deps);
  return [
    serve(CONNECT_CA_ROOTS, async (request, origin) => {
      requireConnect(deps);
      const answer = await answerRead(deps, request, origin, (reader) => {
        const { index, result } = caRoots(reader);
        const { ClusterID = '' } = caConfiguration(reader).result ?? {};
        return {
          index,
          result: {
            ActiveRootID: result.find((root) => root.Active)?.ID ?? '',
            TrustDomain: ClusterID === '' ? '' : `${ClusterID}.${TRUST_DOMAIN}`,
            Roots: result.map((root) => ({ ...root, SigningCert: '', SigningKey: '' })),
          },
        };
      });
      return { ...answer, KnownLeader: false, LastContact: 0 };
    }),

    serve(CONNECT_CA_SIGN, async (request) => {
      requireConnect(deps);
      const applicant = storesOwnRows(deps)
        ? identifyApplicant(deps, request.CSR, request.Token)
        : undefined;
      const issued = await signLimited(request.Token, request.CSR, applicant);
      if (applicant !== undefined) await noteHolder(deps, applicant, issued);
      return issued;
    }),

    serve(CONNECT_CA_RENEW, async ({ CSR, Token }) => {
      requireConnect(deps);
      const view = deps.store.view();
      const config = caConfiguration(view).result;
      // Vault would choose a mark that nobody notes.
      const terms = config !== null && !isVault(config) && findRenewalTerms(deps, CSR, Token);
      if (!terms) throw new RpcError(NOT_RENEWABLE);
      return signLimited(Token, CSR, terms, randomLeafNumbers(deps.random, view.appliedIndex));
    }),

    serve(CONNECT_CA_CONFIGURATION_GET, async (request) => {
      requireConnect(deps);
      await readable(deps, request);
      return caConfiguration(deps.store.view()).result ?? CAConfiguration.zero();
    }),

    serve(CONNECT_CA_CONFIGURATION_SET, async ({ Config, Token }) => {
      requireConnect(deps);
      const config = Config ?? CAConfiguration.zero();
      const change = await deps.changeCa('configure', { config, token: Token });
      if (change !== 'none') deps.log.info(CHANGES[change]);
      return null;
    }),

    serve(CONNECT_CA_SIGN_INTERMEDIATE, async (request, { signal, hops }) => {
      requireConnect(deps);
      if (deps.connect.primary) return signForSecondary(deps, request.CSR);
      // Datacenters of Consul go on asking a former primary until their files are changed.
      const { Moves } = charterIn(deps.store.view());
      if (!Moves.some(({ From }) => From === deps.datacenter)) throw new RpcError(NOT_PRIMARY);
      return deps.rpc.call(PRIMARY_CA_SIGN_INTERMEDIATE, request, signal, hops);
    }),
  ];
}

/** Signs certificate requests (PEM) at the rate that the settings of the CA allow. Callers share it fairly. */
export function leafSigner(
  deps: CaDeps,
): (
  caller: string,
  requestPem: string,
  terms?: LeafTerms,
  numbers?: LeafDeps['numbers'],
) => Promise<IssuedCert> {
  const { store, raftApply, clock, random, world, datacenter, domain } = deps;
  const limit = new RequestLimit(clock);
  const counted = new LeafNumbers(deps);
  return async (caller, requestPem, terms, numbers = counted) => {
    const config = caConfiguration(deps.store.view()).result;
    const { primary } = deps.connect;
    const how = { store, raftApply, clock, random, world, datacenter, domain, numbers, primary };
    return limit.run(
      readProviderConfig(config?.Config ?? null),
      () =>
        config !== null && isVault(config)
          ? signLeafInVault(how, config, requestPem, terms)
          : signLeaf(how, requestPem, terms),
      caller,
    );
  };
}

/** Throws an RpcError if Connect is disabled. */
export function requireConnect(deps: Needs<'connect'>): void {
  if (!deps.connect.enabled) throw new RpcError(NOT_ENABLED);
}
