/** The keys, nodes, tokens and expulsions of which the tests of membership build their datacenters. */

import { createHash } from 'node:crypto';
import { DAY_MS } from '../../../src/base/time.ts';
import { createAuthority, proofOf, signAgent } from '../../../src/federation/joining/authority.ts';
import { ACLPolicy, ACLToken } from '../../../src/model/acl/acl.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import type { Move } from '../../../src/model/federation/charter.ts';
import { Expulsion, type Seal } from '../../../src/model/federation/membership.ts';
import type { InvitationRecord } from '../../../src/server/joining/records.ts';
import { type Issued, signCertificate } from '../../../src/wire/tls/pki/certificate.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { MEMBER_VERSIONS } from '../../support/gossip/member-versions.ts';

export type Role = 'server' | 'client';

export const NOW_MS = Date.parse('2027-01-01T00:00:00Z');

export function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** The form in which the record names a key or a secret. */
export function digest(content: string | Uint8Array): string {
  return sha256(content).slice(0, 32);
}

function onceForEach<Made>(make: (name: string) => Made): (name: string) => Made {
  const made = new Map<string, Made>();
  return (name) => {
    const one = made.get(name) ?? make(name);
    made.set(name, one);
    return one;
  };
}

const making = (seed: string) => ({ random: createSeededRandom(seed), nowMs: NOW_MS });

/** The same name gives the same key. */
export const key = onceForEach((name) => {
  const { pem, spki } = createKey(createSeededRandom(name));
  return { pem, spki, base64: spki.toString('base64'), digest: digest(spki) };
});

/** The request by which a host proves that it has the key of this name. */
export const proof = onceForEach((name) => proofOf(key(name).pem));

/** The CA of a datacenter. `east 2` is another CA of `east`. */
export const authority = onceForEach((name) => {
  const [datacenter = '', number = '1'] = name.split(' ');
  return createAuthority(datacenter, making(`CA ${name}`), Number(number));
});

interface Signing {
  readonly by?: Issued;
  readonly datacenter?: string;
  readonly keyName?: string;
  readonly passes?: readonly string[];
}

export function certificate(node: string, role: Role, signing: Signing = {}): string {
  const { datacenter = 'east', by = authority(datacenter), keyName = node, passes = [] } = signing;
  const subject = { node, role, datacenter, spki: key(keyName).spki, passes };
  return signAgent(subject, DAY_MS, by, making(node));
}

/** A certificate with exactly these names. */
export function certificateFor(keyName: string, dnsNames: readonly string[], by: Issued): string {
  const times = { notBeforeMs: NOW_MS, notAfterMs: NOW_MS + DAY_MS };
  const names = { commonName: 'localhost', dnsNames, ipAddresses: [], extendedUsage: [] };
  const content = { ...times, ...names, ownerSpki: key(keyName).spki };
  return signCertificate(content, by, createSeededRandom(keyName));
}

/** That of a client agent of `east`, with the key of its name. */
export function expulsion(Node: string, fields: Partial<Expulsion> = {}): Expulsion {
  const own = { ID: `x-${Node}`, Node, NodeID: `id-${Node}`, Key: fields.Key ?? key(Node).digest };
  return Expulsion.of({ Datacenter: 'east', Role: 'client', AtMs: NOW_MS, ...own, ...fields });
}

export function seal(fields: Partial<Seal> = {}): Seal {
  return { PublicKey: key('seal').base64, Authorities: [], Servers: [], ...fields };
}

export function inGossip(name: string, role: Role, fields: Partial<Member> = {}): Member {
  const ofRole = role === 'server' ? { role: 'consul', port: '8300' } : { role: 'node' };
  const tags = { id: `id-${name}`, dc: 'east', vsn: '2', build: '1.16.4', ...ofRole };
  const place = { address: '10.0.0.1', port: 8301 };
  return { name, ...place, status: 'alive', versions: MEMBER_VERSIONS, tags, ...fields };
}

export function token(AccessorID: string, Description = '', fields: Partial<ACLToken> = {}) {
  return ACLToken.of({ AccessorID, SecretID: `secret-${AccessorID}`, Description, ...fields });
}

export function policy(Name: string, Description = '', fields: Partial<ACLPolicy> = {}) {
  return ACLPolicy.of({ ID: `id-${Name}`, Name, Description, ...fields });
}

/** An open one with the secret `secret`, which lasts another minute. */
export function invitation(id: string, fields: Partial<InvitationRecord> = {}): InvitationRecord {
  const state = { secretHash: sha256('secret'), expiresAtMs: NOW_MS + 60_000, wrongTries: 0 };
  return { id, kind: 'client', name: id, ...state, ...fields };
}

export function maker(accessorId: string, ...datacenters: readonly string[]) {
  return { accessorId, secretHash: sha256(`secret-${accessorId}`), datacenters };
}

export function move(From: string, To: string, fields: Partial<Move> = {}): Move {
  const rest = { Generation: 2, Forced: false, AtMs: 1, Digest: '', Behind: [], Tokens: [] };
  return { From, To, ...rest, ...fields };
}

export function numbered(prefix: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${String(at + 1).padStart(2, '0')}`);
}
