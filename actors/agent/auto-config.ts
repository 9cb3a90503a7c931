/**
 * A client agent that gets its settings, a token and its certificate from the servers
 * (`auto_config`). They are requested before the agent starts, and stored in the file that Consul
 * uses, so that later starts need no server.
 */

import { createAgentRequest } from '../../src/agent/certificate.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { Fragment } from '../../src/config/fragment.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { fragmentOfSent } from '../../src/config/sent-settings.ts';
import { isDiscovery, withoutSecrets } from '../../src/federation/gateway-address.ts';
import {
  AutoConfigRequest,
  AutoConfigResponse,
  sentCertificate,
} from '../../src/model/auto-config.ts';
import type { IssuedCert } from '../../src/model/connect-ca.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import { AUTO_CONFIG_INITIAL } from '../../src/rpc/methods/auto-encrypt.ts';
import type { TlsConfigurator, TlsMaterial } from '../../src/wire/tls/configurator.ts';
import { boundNetwork } from '../../src/world/bound-network.ts';
import type { Log } from '../../src/world/log/log.ts';
import { pause } from '../../src/world/pause.ts';
import type { Endpoint, Random, World } from '../../src/world/world.ts';
import { createAgentTls } from '../assembly/agent-tls.ts';
import { resolveJoinAddresses } from '../gossip/join-addresses.ts';

const FILE = 'auto-config.json';
/** The file contains a token and keys. */
const FILE_MODE = 0o600;
/** Pause after a round in which no server has answered: doubled each time, up to the maximum. */
const PAUSE_FIRST_MS = 1000;
const PAUSE_MOST_MS = 30_000;

export interface LoadedConfiguration {
  readonly plan: AgentPlan;
  readonly material: TlsMaterial;
}

/** Reads the configuration again, with the settings from the servers as further defaults. */
export type ReadWith = (sent: Fragment) => Promise<LoadedConfiguration>;

/** What a request to the servers needs. */
interface Requester {
  readonly plan: AgentPlan;
  readonly world: World;
  readonly log: Log;
  readonly tls: TlsConfigurator;
}

export interface SentConfiguration extends LoadedConfiguration {
  readonly sent: AutoConfigResponse;
}

interface Beginning extends LoadedConfiguration {
  readonly world: World;
  readonly log: Log;
  readonly readWith?: ReadWith;
}

/**
 * The stored answer of the servers, or else a new one: then it retries until a server answers.
 * `undefined` without `auto_config.enabled`. Rejects if the resulting configuration is invalid.
 */
export async function sentConfiguration(begin: Beginning): Promise<SentConfiguration | undefined> {
  const { plan, material, world, readWith } = begin;
  if (!plan.autoConfig.enabled) return undefined;
  if (readWith === undefined) throw new Error('auto_config needs a configuration that can be read');
  const log = begin.log.child('auto-config');
  const requester = { plan, world, log, tls: createAgentTls(plan, material) };
  const stored = await storedAnswer(requester);
  if (stored !== undefined) log.info('read persisted configuration', { file: FILE });
  const sent = stored ?? (await firstAnswer(requester));
  const loaded = await readWith(fragmentOf(sent));
  if (stored === undefined) await store(requester, sent);
  return { ...loaded, sent };
}

/**
 * Requests everything again, after the certificate has expired. Rejects if no server answers, or if
 * the new settings are invalid.
 */
export async function configureAgain(requester: Requester, readWith: ReadWith): Promise<AgentPlan> {
  const sent = await askAll(requester);
  const { plan } = await readWith(fragmentOf(sent));
  useCertificate(requester.tls, sent);
  await storeRenewed(requester, async () => sent);
  return plan;
}

/** Connections use the certificate that the servers have sent. */
export function useCertificate(
  tls: TlsConfigurator,
  { Certificate, Config, ExtraCACertificates }: AutoConfigResponse,
): void {
  if (Certificate === null) return;
  tls.give({
    identity: { certPem: Certificate.CertPEM, keyPem: Certificate.PrivateKeyPEM },
    caPem: ExtraCACertificates,
    verifyServerHostname: Config?.TLS?.VerifyServerHostname ?? false,
  });
}

/** Replaces the certificate in the file, so that the next start has a valid one. */
export async function storeCertificate(
  requester: Requester,
  issued: IssuedCert,
  keyPem: string,
): Promise<void> {
  await storeRenewed(requester, async () => {
    const stored = await storedAnswer(requester);
    return stored && { ...stored, Certificate: sentCertificate(issued, keyPem) };
  });
}

/** Only logs an error: connections use the new certificate already. */
async function storeRenewed(
  requester: Requester,
  renewed: () => Promise<AutoConfigResponse | undefined>,
): Promise<void> {
  try {
    const sent = await renewed();
    if (sent !== undefined) await store(requester, sent);
  } catch (error) {
    requester.log.error('the renewed certificate could not be stored', { error: textOf(error) });
  }
}

/** A new key, and the request for its certificate. */
export function certificateRequest(
  { datacenter, node, autoConfig, autoEncrypt }: AgentPlan,
  random: Random,
): ReturnType<typeof createAgentRequest> {
  const { dnsNames, ipAddresses } = autoConfig.enabled ? autoConfig : autoEncrypt;
  return createAgentRequest({ datacenter, node: node.name, dnsNames, ipAddresses }, random);
}

function fragmentOf({ Config }: AutoConfigResponse): Fragment {
  return Config === null ? new Map() : fragmentOfSent(Config);
}

async function firstAnswer(requester: Requester): Promise<AutoConfigResponse> {
  const { world, log } = requester;
  log.info('retrieving initial agent auto configuration remotely');
  for (let failures = 1; ; failures++) {
    const pauseMs = doubledPauseMs(failures, PAUSE_FIRST_MS, PAUSE_MOST_MS);
    try {
      return await askAll(requester);
    } catch (error) {
      log.error(textOf(error), { retry_in_ms: pauseMs });
    }
    await pause(world.clock, pauseMs);
  }
}

/** The first answer of a server. The errors of the others are logged. */
async function askAll(requester: Requester): Promise<AutoConfigResponse> {
  const { plan, world, log } = requester;
  const JWT = await introToken(requester);
  const network = boundNetwork(world.network, plan.addresses.bind);
  const entries = plan.autoConfig.serverAddresses.filter((entry) => {
    if (!isDiscovery(entry)) return true;
    log.error('auto_config.server_addresses: cloud providers are not supported', {
      entry: withoutSecrets(entry),
    });
    return false;
  });
  const { peers, errors } = await resolveJoinAddresses(network, entries, plan.ports.server);
  for (const error of errors) log.error('cannot find a server to ask for settings', { error });
  for (const at of peers) {
    try {
      return await ask(requester, { address: at.address, port: at.port }, JWT);
    } catch (error) {
      log.error('AutoConfig.InitialConfiguration RPC failed', {
        addr: at.address,
        error: textOf(error),
      });
    }
  }
  throw new Error('No server successfully responded to the auto-config request');
}

async function ask(requester: Requester, at: Endpoint, JWT: string): Promise<AutoConfigResponse> {
  const { plan, world, tls } = requester;
  const { requestPem: CSR, keyPem } = certificateRequest(plan, world.random);
  const { datacenter, node } = plan;
  const network = boundNetwork(world.network, plan.addresses.bind);
  const sent = await callInsecure(
    { network, clock: world.clock, tls, datacenter },
    at,
    AUTO_CONFIG_INITIAL,
    AutoConfigRequest.of({ Datacenter: datacenter, Node: node.name, JWT, CSR }),
  );
  if (sent.Certificate === null) {
    throw new Error('the server has sent no certificate: its connect.enabled must be true');
  }
  return { ...sent, Certificate: { ...sent.Certificate, PrivateKeyPEM: keyPem } };
}

async function introToken({ plan: { autoConfig }, world }: Requester): Promise<string> {
  const { introToken: given, introTokenFile } = autoConfig;
  if (given !== '') return given;
  const content = await world.disk.readFile(introTokenFile).catch((cause: unknown) => {
    throw new Error(`Failed to read intro token from file: ${textOf(cause)}`, { cause });
  });
  const token = Buffer.from(content).toString('utf8').trim();
  if (token === '') throw new Error('intro_token_file did not contain any token');
  return token;
}

/** Rejects for a file that cannot be read: asking the servers again would hide the problem. */
async function storedAnswer({
  plan: { dataDir },
  world: { disk },
}: Requester): Promise<AutoConfigResponse | undefined> {
  const path = `${dataDir}/${FILE}`;
  if (dataDir === undefined || !(await disk.exists(path))) return undefined;
  try {
    const text = Buffer.from(await disk.readFile(path)).toString('utf8');
    return AutoConfigResponse.fromJson(JSON.parse(text));
  } catch (cause) {
    // The text of a JSON error may contain a part of the file, which holds secrets.
    throw new Error(`failed to decode persisted auto-config data: ${path} is damaged`, { cause });
  }
}

async function store(
  { plan: { dataDir }, world: { disk } }: Requester,
  sent: AutoConfigResponse,
): Promise<void> {
  if (dataDir === undefined) return;
  await disk.makeDirectory(dataDir);
  const text = JSON.stringify(AutoConfigResponse.toJson(sent), null, 3);
  await disk.writeFileAtomic(`${dataDir}/${FILE}`, Buffer.from(text), FILE_MODE);
}
