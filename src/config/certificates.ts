/**
 * Checks the agent's own certificate before anything starts. With federation through mesh gateways,
 * an agent whose certificate lacks the node's name would join, and then every connection to it
 * would fail.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { afterSentence, mobius } from '../base/shell/command.ts';
import { splitCertificates } from '../base/text/pem-certificates.ts';
import type { ListenerMaterial, TlsMaterial } from '../wire/tls/configurator.ts';
import { type ConfigIssue, ruleIssue, warning } from './issues.ts';
import type { AgentPlan } from './plan.ts';
import type { TlsFiles } from './tls-plan.ts';

/** Checks the material that `plan` names. `nowMs` is the wall clock. */
export function checkCertificates(
  plan: AgentPlan,
  material: TlsMaterial,
  nowMs: number,
): readonly ConfigIssue[] {
  const { tls } = plan;
  const ofFederation = (certificate: X509Certificate, file: string): readonly ConfigIssue[] =>
    plan.connect.meshGatewayWanFederation
      ? federationIssues(plan, material, certificate, file)
      : [];
  const issues = [...identityIssues(tls, material, nowMs, ofFederation)];
  const checked = new Set([pairOf(tls), pairOf({})]);
  for (const listener of ['https', 'grpc'] as const) {
    if (checked.has(pairOf(tls[listener]))) continue;
    checked.add(pairOf(tls[listener]));
    const own = material[listener];
    // Without its own files, a listener has the identity that was checked above.
    if (own === undefined || own.identity === material.identity) continue;
    issues.push(...identityIssues(tls[listener], own, nowMs, () => []));
  }
  return issues;
}

function pairOf({ certFile, keyFile }: TlsFiles): string {
  return JSON.stringify([certFile, keyFile]);
}

function identityIssues(
  files: TlsFiles,
  { identity }: ListenerMaterial,
  nowMs: number,
  more: (certificate: X509Certificate, file: string) => readonly ConfigIssue[],
): readonly ConfigIssue[] {
  if (identity === undefined) return [];
  const file = files.certFile ?? 'cert_file';
  const certificate = readCertificate(identity.certPem);
  if (certificate === undefined) {
    return [ruleIssue('cert.unreadable', `${file} does not hold a certificate`, 'cert_file')];
  }
  const issues: ConfigIssue[] = [];
  if (!keyFits(certificate, identity.keyPem)) {
    const text = `${files.keyFile ?? 'key_file'} is not the key of the certificate in ${file}`;
    issues.push(ruleIssue('key.unfit', text, 'key_file'));
  }
  issues.push(...more(certificate, file));
  if (Date.parse(certificate.validTo) < nowMs) {
    const text = `the certificate in ${file} expired on ${certificate.validTo}`;
    issues.push(warning('cert.expired', text));
  }
  return issues;
}

/** `<node>.server.<dc>.<domain>`: the name that peers in other datacenters verify. */
function nodeServerName(plan: AgentPlan): string {
  return `${plan.node.name}.server.${plan.datacenter}.${plan.domain}`;
}

function federationIssues(
  plan: AgentPlan,
  material: TlsMaterial,
  certificate: X509Certificate,
  file: string,
): readonly ConfigIssue[] {
  const issues: ConfigIssue[] = [];
  const wildcard = `server.${plan.datacenter}.${plan.domain}`;
  const missing = [nodeServerName(plan), wildcard].filter(
    (name) => certificate.checkHost(name, { subject: 'never' }) === undefined,
  );
  if (missing.length > 0) {
    const { datacenter: dc, domain, node } = plan;
    const create = mobius('tls cert create', { server: true, dc, domain, node: node.name });
    const names = missing.map((name) => `"${name}"`).join(' and ');
    issues.push(
      ruleIssue(
        'federation.cert.name',
        `the certificate in ${file} is not valid for ${names}, which ` +
          "'connect.enable_mesh_gateway_wan_federation = true' requires; make one that is with: " +
          afterSentence(create),
        'cert_file',
      ),
    );
  }
  if (!isIssued(certificate, material)) {
    const text = `the certificate in ${file} is not issued by the CA in ${caName(plan)}`;
    issues.push(ruleIssue('federation.cert.ca', text, 'ca_file'));
  }
  return issues;
}

/**
 * Whether a configured CA issued the certificate. A file with intermediates is not checked here but
 * during the handshake.
 */
function isIssued(certificate: X509Certificate, material: TlsMaterial): boolean {
  const several = splitCertificates(material.identity?.certPem ?? '').length > 1;
  if (several) return true;
  return material.caPem.flatMap(splitCertificates).some((pem) => {
    const ca = readCertificate(pem);
    return ca !== undefined && certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
  });
}

function caName(plan: AgentPlan): string {
  return plan.tls.caFile ?? plan.tls.caPath ?? 'ca_file';
}

/** Parses the first certificate of a PEM text; `undefined` if there is none. */
export function readCertificate(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}

export function keyFits(certificate: X509Certificate, keyPem: string): boolean {
  try {
    return certificate.checkPrivateKey(createPrivateKey(keyPem));
  } catch {
    return false;
  }
}
