/**
 * Says who has answered a join in place of a server: a web server that shares the port, a portal, or
 * a firewall that inspects TLS. Nothing in such a certificate is verified, so it is only shown.
 */

import { printable } from '../../base/text/printable.ts';
import { shortName } from '../../base/text/short-name.ts';
import type { CertificateSummary } from '../../world/stream-types.ts';

const NAMES_SHOWN_MAX = 3;

/** The address is reachable, but leads to another program. The secret was not sent there. */
export class OtherAnswer extends Error {
  override readonly name = 'OtherAnswer';
}

/** `serverName` is the name that the host has asked for in TLS. */
export function answerWithCertificate(
  serverName: string,
  shown: CertificateSummary | undefined,
): OtherAnswer {
  const quoted = (name: string): string => `"${printable(shortName(name))}"`;
  const all = shown?.dnsNames ?? [];
  const names = all.slice(0, NAMES_SHOWN_MAX);
  const certificate =
    (names.length === 0 ? 'a certificate' : `a certificate for ${names.map(quoted).join(', ')}`) +
    (shown?.issuer ? ` from ${quoted(shown.issuer)}` : '');
  // Only a program that makes certificates on demand has one for this name.
  return new OtherAnswer(
    all.includes(serverName)
      ? `a firewall that inspects TLS seems to have answered, with ${certificate}. Exempt the name ${serverName} from its inspection`
      : `a web server or a portal has answered, with ${certificate}. Log in to the portal, or let the ` +
          `proxy at that port pass TLS for the name ${serverName} on to the gateway`,
  );
}

export function answerWithoutTls(): OtherAnswer {
  return new OtherAnswer(
    'a web server or a portal has answered without TLS. Log in to the portal, or forward that port to the gateway',
  );
}
