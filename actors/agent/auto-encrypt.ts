/**
 * Binds the certificate of a client agent to its servers (`auto_encrypt.tls`). The first one is
 * requested from the addresses that the agent would join, before any listener is opened; later ones
 * from the known servers. Certificates by `auto_config` are renewed here too.
 */

import { fromCallback, fromPromise } from 'xstate';
import {
  autoEncryptMachine,
  EarlyCertificateError,
  PAUSE_FIRST_MS,
  PAUSE_MOST_MS,
  type PolledRoots,
  SPREAD_MS,
} from '../../machines/agent/auto-encrypt.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { isExpired, renewInMs } from '../../src/agent/certificate.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { doubledPauseMs } from '../../src/base/time.ts';
import { isDiscovery } from '../../src/federation/gateway-address.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import { CASignRequest, type SignedResponse } from '../../src/model/ca/connect-ca.ts';
import { isSuperseded } from '../../src/model/ca/signer.ts';
import { sentCertificate } from '../../src/model/cluster/auto-config.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { AUTO_ENCRYPT_SIGN } from '../../src/rpc/methods/auto-encrypt.ts';
import { CONNECT_CA_ROOTS, CONNECT_CA_SIGN } from '../../src/rpc/methods/connect-ca.ts';
import type { GivenMaterial } from '../../src/wire/tls/configurator.ts';
import { isNotYetValid } from '../../src/wire/tls/pki/x509.ts';
import { onClockSet } from '../../src/world/clock-steps.ts';
import type { Log } from '../../src/world/log/log.ts';
import { pause } from '../../src/world/pause.ts';
import type { Endpoint } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { type Foundation, STORE_LIMIT } from '../assembly/foundation.ts';
import { resolveJoinAddresses } from '../gossip/join-addresses.ts';
import { certificateRequest } from './auto-config-exchange.ts';

/** How long a server may hold the long poll of the roots. */
const POLL_NANOSECONDS = 600e9;

/** Time for `auto-config` to ask all servers, and to apply the answer. */
const AUTO_CONFIG_LIMIT = { timeoutMs: 600_000 };

interface PollOrder {
  readonly input: { readonly minIndex: number };
  readonly signal: AbortSignal;
}

/**
 * Retries until a server issues the first certificate. Consul's agent waits in the same way: without
 * a certificate it cannot connect to anything.
 */
export async function awaitFirstCertificate(base: Foundation): Promise<GivenMaterial> {
  const log = base.log.child('auto-encrypt');
  for (let failures = 1; ; failures++) {
    const pauseMs = doubledPauseMs(failures, PAUSE_FIRST_MS, PAUSE_MOST_MS);
    const given = await askAll(base, log);
    if (given !== undefined) return given;
    log.error('No servers successfully responded to the auto-encrypt request', {
      retry_in_ms: pauseMs,
    });
    await pause(base.world.clock, pauseMs);
  }
}

/** The renewal as a child of the tree; none unless the servers issue the certificates. */
export function autoEncryptParts(base: Foundation, rpc: RpcCaller): readonly ChildSpec[] {
  const { plan, log } = base;
  const certPem = base.tls.givenIdentity()?.certPem;
  if (certPem === undefined) return [];
  const ownLog = log.child('auto-encrypt');
  const held = (): string => base.tls.givenIdentity()?.certPem ?? certPem;
  const logic = autoEncryptMachine.provide({
    actors: {
      renew: fromPromise(({ signal }) => renew(base, rpc, ownLog, signal)),
      clockSteps: fromCallback(({ sendBack }) =>
        onClockSet(base.world.clock, (direction) => {
          if (direction === 'ahead') sendBack({ type: 'clock.advanced' });
        }),
      ),
      poll: fromPromise(async ({ input, signal }: PollOrder): Promise<PolledRoots> => {
        const request = DCSpecificRequest.of({
          Datacenter: plan.datacenter,
          MinQueryIndex: input.minIndex,
          MaxQueryTime: POLL_NANOSECONDS,
        });
        const roots = await rpc.call(CONNECT_CA_ROOTS, request, signal).catch((cause) => {
          if (!isNotYetValid(held(), base.world.clock.now())) throw cause;
          throw new EarlyCertificateError(textOf(cause), { cause });
        });
        return { index: roots.Index, signer: isSuperseded(held(), roots) ? 'other' : 'same' };
      }),
    },
    delays: { spread: () => base.world.random.float() * SPREAD_MS },
    actions: {
      announceRenewed: () => ownLog.info('agent certificate renewed'),
      announceRetry: (_, { error }) =>
        ownLog.error('agent certificate could not be renewed, will retry', { error }),
    },
  });
  return [child('auto-encrypt', logic, { input: { renewInMs: dueIn(base, certPem) } })];
}

async function renew(
  base: Foundation,
  rpc: RpcCaller,
  log: Log,
  signal: AbortSignal,
): Promise<{ readonly renewInMs: number }> {
  const { world, tls } = base;
  const old = tls.givenIdentity()?.certPem ?? '';
  if (isExpired(old, world.clock.now())) {
    log.warn("agent's client certificate has expired");
    await replaceInvalid(base, log);
  } else {
    // The date is judged last, since it is this host's clock that may be wrong.
    await renewOverRpc(base, rpc, signal).catch((error: unknown) => {
      if (signal.aborted || !isNotYetValid(old, world.clock.now())) throw error;
      log.warn(
        "agent's client certificate is not valid yet: correct the clocks of all hosts, and then restart this agent",
        { error },
      );
      return replaceInvalid(base, log);
    });
  }
  return { renewInMs: dueIn(base, tls.givenIdentity()?.certPem ?? old) };
}

async function renewOverRpc(base: Foundation, rpc: RpcCaller, signal: AbortSignal): Promise<void> {
  const { requestPem, keyPem } = certificateRequest(base.plan, base.world.random);
  const issued = await rpc.call(CONNECT_CA_SIGN, signRequest(base, requestPem), signal);
  await use(base, { identity: { certPem: issued.CertPEM, keyPem } });
  if (!base.plan.autoConfig.enabled) return;
  const certificate = new Concealed(sentCertificate(issued, keyPem));
  const question = { type: 'certificate.renewed', certificate } as const;
  await base.bus.postFor('auto-encrypt').ask('auto-config', question, AUTO_CONFIG_LIMIT);
}

/** Gets a certificate in the same way as the first one. */
async function replaceInvalid(base: Foundation, log: Log): Promise<void> {
  if (base.plan.autoConfig.enabled) {
    const question = { type: 'certificate.invalid' } as const;
    await base.bus.postFor('auto-encrypt').ask('auto-config', question, AUTO_CONFIG_LIMIT);
    return;
  }
  const given = await askAll(base, log);
  if (given === undefined) throw new Error('no server gives a certificate');
  await use(base, given);
}

/** Resolves when new connections use the certificate. */
async function use({ bus }: Foundation, given: Partial<GivenMaterial>): Promise<void> {
  const question = { type: 'certificate.given', given: new Concealed(given) } as const;
  await bus.postFor('auto-encrypt').ask('tls-material', question, STORE_LIMIT);
}

/** The first certificate that one of the addresses issues; errors of the others are logged. */
async function askAll(base: Foundation, log: Log): Promise<GivenMaterial | undefined> {
  const { plan, clusterWorld } = base;
  const { startLan, retryLan } = plan.join;
  const entries = [...startLan, ...retryLan.addresses].filter((entry) => !isDiscovery(entry));
  const { peers, errors } = await resolveJoinAddresses(
    clusterWorld.network,
    entries,
    plan.ports.server,
  );
  for (const error of errors) log.error('cannot find a server to ask for a certificate', { error });
  for (const { address } of peers) {
    // Join addresses have gossip ports: use the server port instead.
    const at = { address, port: plan.ports.server };
    try {
      const given = await ask(base, at);
      log.info('automatically upgraded to TLS', { server: address });
      return given;
    } catch (error) {
      log.error('AutoEncrypt.Sign RPC failed', { addr: address, error: textOf(error) });
    }
  }
  return undefined;
}

async function ask(base: Foundation, at: Endpoint): Promise<GivenMaterial> {
  const { plan, clusterWorld, world, tls } = base;
  const { requestPem, keyPem } = certificateRequest(plan, world.random);
  const deps = {
    network: clusterWorld.network,
    clock: world.clock,
    tls,
    datacenter: plan.datacenter,
  };
  const request = signRequest(base, requestPem);
  const signed: SignedResponse = await callInsecure(deps, at, AUTO_ENCRYPT_SIGN, request);
  return {
    identity: { certPem: signed.IssuedCert.CertPEM, keyPem },
    caPem: signed.ManualCARoots ?? [],
    verifyServerHostname: signed.VerifyServerHostname,
  };
}

function signRequest({ plan, tokens }: Foundation, CSR: string): CASignRequest {
  return CASignRequest.of({ Datacenter: plan.datacenter, CSR, Token: tokens.own() });
}

function dueIn({ world }: Foundation, certPem: string): number {
  return renewInMs(certPem, world.clock.now(), world.random);
}
