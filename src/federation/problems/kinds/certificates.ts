/** The problems of certificates, and of the TLS between datacenters. */

import { blank, mobius } from '../../../base/shell/command.ts';
import { advice, type Remedy } from '../../../base/shell/remedy.ts';
import { problem, type Values } from '../declaration.ts';
import { certificateCommand, explainRemedy, reloadAt } from '../remedies.ts';
import { ENDS, ON_PATH } from './paths.ts';

const OF_TLS = { ...ON_PATH, hop: 'tls' } as const;

/**
 * A link knows only the `error` of its handshake. `federation explain` has seen the certificates, and
 * fills in the other fields. `renews`: the caller runs under `start`.
 */
const HANDSHAKE = {
  ...ENDS,
  error: 'text?',
  node: 'node?',
  primary: 'name?',
  domain: 'name?',
  renews: 'flag',
} as const;

type Handshake = Values<typeof HANDSHAKE>;

/** The other datacenter may have been set up by hand although this one was not. */
function renewal({ to, renews }: Handshake, underStart: string): Remedy {
  const create = advice`one with ${certificateCommand(to, '')}, then run ${reloadAt(to)} on that server.`;
  return renews
    ? advice`Under "mobius start", ${underStart}. Otherwise create ${create}`
    : advice`Create ${create}`;
}

function copiedCas(primary: string): Remedy {
  return advice`Each datacenter replicates the CAs of the others from ${primary}. Run ${mobius('federation status')}: mend the replication that fails, or add a missing datacenter with ${mobius('federation invite', { trusted: true }, blank('NAME'))}. If one of the two runs on data from before a rotation, restore a later backup of it.`;
}

function oneCa({ datacenter, node, primary, domain, renews }: Handshake): Remedy {
  return renews
    ? copiedCas(primary)
    : advice`Use the ca_file of ${primary} in ${datacenter}, create certificates from that CA with ${certificateCommand(datacenter, node, domain)}, and run ${reloadAt(datacenter)}.`;
}

function newCertificate({ datacenter, node, domain }: Handshake): Remedy {
  return advice`a new one with ${certificateCommand(datacenter, node, domain)}, install it on ${node || 'NODE'}, and run ${reloadAt(datacenter, node)} there.`;
}

function correctClock(): Remedy {
  return advice`Correct the clock that is wrong. Servers of ${mobius('start')} sign a new certificate by themselves; if that fails, their log says why.`;
}

const LIFETIME = {
  datacenter: 'name',
  /** Empty for those of the mesh and of the CA, which all servers report alike. */
  node: 'node?',
  of: ['server', 'ca', 'mesh-root', 'mesh-intermediate'],
  time: 'text',
  renews: 'flag',
} as const;

type Lifetime = Values<typeof LIFETIME>;

const OF_LIFETIME = {
  health: 'varies',
  hop: 'certificate',
  traits: ['breaks-links'],
  fields: LIFETIME,
  follows: [],
} as const;

function nameOf({ datacenter, node, of }: Lifetime): string {
  return {
    server: `The certificate of ${node} in ${datacenter}`,
    ca: `The CA of the certificates in ${datacenter}`,
    'mesh-root': 'The root certificate of the mesh',
    'mesh-intermediate': `The certificate with which ${datacenter} signs for the mesh`,
  }[of];
}

function replacement({ datacenter, node, of, renews }: Lifetime): Remedy {
  return {
    server: renews
      ? advice`${node} renews it by itself. Look in its log for the cause, and check its clock and that it can write to its data directory.`
      : advice`Create one with ${certificateCommand(datacenter, node)}, then run ${reloadAt(datacenter, node)} on ${node}.`,
    ca: advice`Create one with ${mobius('tls ca create')} and add it to ca_file everywhere. Then give each server a certificate from it, and run ${mobius('reload')}.`,
    'mesh-root': advice`Replace it in the primary datacenter with ${mobius('connect ca set-config', { 'config-file': blank('FILE') })}.`,
    'mesh-intermediate': advice`The primary renews it: make sure that ${datacenter} reaches it, with a replication token that has operator = "write".`,
  }[of];
}

export const CERTIFICATE_PROBLEMS = {
  'certificate.expiring': problem({
    ...OF_LIFETIME,
    means: 'a certificate ends within 30 days; critical within 7',
    traits: [],
    heeds: 'nothing',
    cause: (one) => `${nameOf(one)} expires at ${one.time}.`,
    remedy: replacement,
  }),
  'certificate.expired': problem({
    ...OF_LIFETIME,
    means: 'a certificate has ended',
    heeds: 'nothing',
    cause: (one) => `${nameOf(one)} expired at ${one.time}.`,
    remedy: replacement,
  }),
  'certificate.not-yet-valid': problem({
    ...OF_LIFETIME,
    means: 'a certificate is dated in the future',
    fields: { ...LIFETIME, judge: 'text' },
    mutual: ['datacenter', 'node', 'of', 'time'],
    heeds: 'nothing',
    cause: (one) => `${nameOf(one)} is valid from ${one.time}.`,
    remedy({ judge, of }) {
      const clocks = advice`Correct the clock of ${judge}, or of the host that made the certificate.`;
      return of === 'mesh-root'
        ? advice`${clocks} If this lasts although all clocks are right, replace the root with ${mobius('federation rotate', { 'mesh-ca': true })}.`
        : clocks;
    },
  }),
  'certificate.vault': problem({
    means:
      'Vault is the CA of the mesh, and was away or sealed, or refused the token or to sign, when the leader last asked it',
    health: 'warning',
    fields: { datacenter: 'name', error: 'text' },
    follows: [],
    cause: ({ datacenter, error }) =>
      `${datacenter} gets no certificates for the mesh, so calls fail when the present ones end: ${error}.`,
    remedy: ({ datacenter }) =>
      advice`Start or unseal Vault, or give the servers of ${datacenter} a token or login that it accepts and whose policy lets them sign. If its engine, role or issuer is gone, run ${mobius('connect ca set-config', { 'config-file': blank('FILE') })} there with the same settings. This warning ends at the latest when Vault next signs a certificate.`,
  }),
  'clock.differs': problem({
    means: 'the clocks of two datacenters are so far apart that they may refuse certificates',
    health: 'warning',
    hop: 'tls',
    fields: { datacenter: 'name', asker: 'name', node: 'node', there: 'text', here: 'text' },
    mutual: ['datacenter', 'asker'],
    follows: [],
    heeds: 'nothing',
    cause: ({ datacenter, asker, node, there, here }) =>
      `The clock of a server in ${datacenter} says ${there}, and that of ${node} in ${asker} says ${here}. They may refuse each other's certificates.`,
    remedy: () => advice`Correct the clock that is wrong, and keep it synchronized with NTP.`,
  }),
  'tls.other-ca': problem({
    ...OF_TLS,
    means: 'a server does not trust the CA of another datacenter',
    fields: { ...HANDSHAKE, ownIssuer: 'text?', issuer: 'text?' },
    heeds: 'nothing',
    cause: ({ from, to, error, ownIssuer, issuer }) =>
      ownIssuer === ''
        ? `${from} does not trust the CA of the certificate of ${to} (${error}).`
        : `${from} has certificates from "${ownIssuer}", and does not trust "${issuer}", the CA of the certificate of ${to}.`,
    remedy(one) {
      if (one.ownIssuer !== '') return oneCa(one);
      return one.renews
        ? copiedCas('the primary')
        : advice`Use one ca_file in all datacenters, and certificates from that CA.`;
    },
  }),
  'tls.refused': problem({
    ...OF_TLS,
    means: 'another datacenter refuses the certificate of a server',
    fields: { ...HANDSHAKE, caller: 'node?', ownIssuer: 'text?' },
    heeds: 'nothing',
    cause: ({ from, to, error, caller, ownIssuer }) =>
      caller === ''
        ? `${to} refuses the certificate of ${from} (${error}).`
        : `${to} closes the connection after it has seen the certificate of ${caller} in ${from}, which is from "${ownIssuer}": it trusts another CA, or its clock is wrong.`,
    remedy: (one) =>
      one.caller === '' ? explainRemedy(one) : advice`Check the clocks of ${one.to}. ${oneCa(one)}`,
  }),
  'tls.expired': problem({
    ...OF_TLS,
    means: 'a handshake fails because the certificate of a server has ended',
    fields: { ...HANDSHAKE, time: 'text?' },
    heeds: 'nothing',
    cause: ({ datacenter, node, error, time }) =>
      time === ''
        ? `A server of ${datacenter} has no valid certificate (${error}).`
        : `The certificate of ${node || 'NODE'} in ${datacenter} expired at ${time}.`,
    remedy(one) {
      if (one.time === '')
        return renewal(one, 'it renews its own: check the clocks, and look in its log');
      return one.renews
        ? advice`Under "mobius start", ${one.node || 'NODE'} renews it by itself: check the clocks, and look in its log. Otherwise create ${newCertificate(one)}`
        : advice`Create ${newCertificate(one)}`;
    },
    underStart: correctClock,
  }),
  'tls.not-yet-valid': problem({
    ...OF_TLS,
    means: 'a handshake fails because the certificate of a server is dated in the future',
    hop: 'certificate',
    fields: { ...HANDSHAKE, time: 'text', judge: 'node', now: 'text' },
    heeds: 'nothing',
    cause: ({ datacenter, from, node, time, judge, now }) =>
      `The certificate of ${node || 'NODE'} in ${datacenter} is valid from ${time}, and the clock of ${judge} in ${from} says ${now}.`,
    remedy: (one) =>
      advice`Correct that clock if it is wrong. Otherwise create ${newCertificate(one)}`,
    underStart: correctClock,
  }),
  'tls.name': problem({
    ...OF_TLS,
    means: 'the server that has answered has a certificate for another name',
    fields: { ...HANDSHAKE, via: 'name?', names: 'texts?' },
    heeds: 'nothing',
    cause: ({ to, error, via, names, node, domain }) =>
      via === ''
        ? `The certificate in ${to} has another name (${error}).`
        : `The server behind ${via} has a certificate for ${names.join(', ')}, not for ${node && `${node}.`}server.${to}.${domain}.`,
    remedy(one) {
      const { to, via, node, domain, renews } = one;
      const elsewhere = `each certificate has the name of its server: correct the address of ${to}, which leads elsewhere`;
      if (via === '') return renewal(one, elsewhere);
      const server = renews ? `${to} that does not run under "mobius start"` : to;
      return advice`If it is a server of ${server}, give it a certificate from ${certificateCommand(to, node, domain)}, and run ${reloadAt(to, node)} there. If not, correct that address.`;
    },
  }),
  'tls.not-a-gateway': problem({
    ...OF_TLS,
    means: 'a program that does not speak TLS has the address of a gateway',
    fields: HANDSHAKE,
    heeds: 'nothing',
    cause: ({ to, error }) =>
      `The address of the gateway of ${to} belongs to another program (${error}).`,
    remedy: () => advice`Correct -wan-address of that gateway, or primary_gateways.`,
    underStart: (start) => start.publish(),
  }),
  'tls.version': problem({
    ...OF_TLS,
    means: 'two datacenters share no version or cipher of TLS',
    fields: HANDSHAKE,
    heeds: 'nothing',
    cause: ({ from, to, error }) => `${from} and ${to} share no TLS version or cipher (${error}).`,
    remedy: () => advice`Use the same tls_min_version and tls_cipher_suites in all datacenters.`,
  }),
  'tls.failed': problem({
    ...OF_TLS,
    means: 'a handshake fails for another reason',
    fields: HANDSHAKE,
    heeds: 'nothing',
    cause: ({ from, to, error }) => `TLS from ${from} to ${to} fails (${error}).`,
    remedy: explainRemedy,
  }),
};
