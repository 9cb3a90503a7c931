/**
 * TLS between sidecars. Both sides present the certificate of their service. Certificates are part
 * of clusters and listeners, so these are sent again with each new certificate.
 */

import { type Extension, extension } from '../envoy.ts';
import { isHttp, isHttp2 } from './options.ts';

export interface MeshCertificate {
  /** The certificate and its intermediates, as PEM. */
  readonly chainPem: string;
  readonly keyPem: string;
  /** All root certificates of the cluster: there are several while the CA is being rotated. */
  readonly rootsPem: string;
}

const MESSAGES = 'envoy.extensions.transport_sockets.tls.v3.';

/** For connections to a service: `uris` are the identities that it may have. */
export function upstreamTls(
  certificate: MeshCertificate,
  sni: string,
  uris: readonly string[],
): Extension {
  const matchTypedSubjectAltNames = uris.map((exact) => ({ sanType: 'URI', matcher: { exact } }));
  return extension('tls', `${MESSAGES}UpstreamTlsContext`, {
    commonTlsContext: commonContext(certificate, { matchTypedSubjectAltNames }),
    sni,
  });
}

/** For connections from other services, which must present a certificate. */
export function downstreamTls(certificate: MeshCertificate, protocol: string): Extension {
  const alpnProtocols = isHttp2(protocol)
    ? ['h2', 'http/1.1']
    : isHttp(protocol)
      ? ['http/1.1']
      : [];
  return extension('tls', `${MESSAGES}DownstreamTlsContext`, {
    commonTlsContext: { ...commonContext(certificate, {}), alpnProtocols },
    requireClientCertificate: { value: true },
  });
}

function commonContext(
  { chainPem, keyPem, rootsPem }: MeshCertificate,
  validation: object,
): object {
  return {
    tlsParams: {},
    tlsCertificates: [
      { certificateChain: { inlineString: chainPem }, privateKey: { inlineString: keyPem } },
    ],
    validationContext: { trustedCa: { inlineString: rootsPem }, ...validation },
  };
}
