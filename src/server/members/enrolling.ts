/**
 * Adds a node to the record of members when it already has a valid certificate. This is how the
 * first server of a datacenter is recorded, as is a node whose directory has an older format, or one that joined
 * after the snapshot from which its datacenter was rebuilt.
 */

import { X509Certificate } from 'node:crypto';
import { tokenDescription } from '../../federation/joining/access.ts';
import { DOMAIN } from '../../federation/joining/authority.ts';
import { isSignedBy, spkiIn } from '../../federation/members/check.ts';
import { runningExpelling } from '../../federation/members/expelling.ts';
import { memberIn, memberWithKey, writeMember } from '../../federation/members/records.ts';
import { purposeOf } from '../../model/acl/token-purpose.ts';
import type { Enrolment } from '../../model/federation/membership.ts';
import { RpcError } from '../../rpc/method.ts';
import { tokenBySecret } from '../../state/store/read/acl.ts';
import { readRequest } from '../../wire/tls/pki/request.ts';
import { storedAuthority } from '../joining/records.ts';
import type { MembersDeps } from './deps.ts';
import { endFormerHolder } from './replacing.ts';

export async function enrol(deps: MembersDeps, request: Enrolment): Promise<void> {
  const { store, datacenter } = deps;
  const { Node: name } = request;
  const view = store.view();
  const certificate = new X509Certificate(request.Certificate);
  const key = spkiIn(certificate);
  const spki = key.toString('base64');
  const before = memberIn(view, name);
  if (before?.spki === spki) return;
  const refused = (why: string) => new RpcError(`${name} cannot be recorded as a member: ${why}`);
  const authority = storedAuthority(view, 'agent-ca');
  if (authority === undefined) throw refused(`${datacenter} has not stored its CA yet`);
  if (!isSignedBy(certificate, new X509Certificate(authority.certPem))) {
    throw refused(`its certificate is not from the present CA of ${datacenter}`);
  }
  if (!readRequest(request.CSR).spki.equals(key)) throw refused('it lacks its own key');
  // Enrolment waits while a node is being expelled: until that is complete, an expelled server
  // could use the CA's key to sign itself a certificate under a new name.
  if (runningExpelling(view) !== undefined) throw refused('a node is being expelled');
  const refusal = deps.findBan(certificate.raw);
  if (refusal !== undefined) throw refused(refusal);
  const holder = memberWithKey(view, key);
  if (holder !== undefined) throw refused(`it has the key of ${holder.name}`);
  const names = certificate.subjectAltName?.split(', ') ?? [];
  const role = names.includes(`DNS:server.${datacenter}.${DOMAIN}`) ? 'server' : 'client';
  const isNamed = names.includes(`DNS:${name}.${role}.${datacenter}.${DOMAIN}`);
  const token = tokenBySecret(view, request.AgentToken).result;
  const hasToken =
    (token !== null && purposeOf(token) === tokenDescription(datacenter, `agent ${name}`)) ||
    token?.NodeIdentities?.some((one) => one.NodeName === name && one.Datacenter === datacenter);
  // A recorded name changes its key only with the node's token. Certificates of older formats
  // name servers, but not clients.
  if (before !== undefined && !(hasToken && (isNamed || before.role === 'client'))) {
    throw refused('another host has that name');
  }
  if (!isNamed && !(hasToken && role === 'client')) throw refused('it has not proved its name');
  // The node ID and tokens under this name may already be the new host's, so only the old key is
  // expelled.
  await endFormerHolder(deps, name, key, {});
  await writeMember(deps.raftApply, { name, role, spki, sinceMs: Math.floor(deps.clock.now()) });
  deps.log.info('node recorded as a member', { node: name, role });
}
