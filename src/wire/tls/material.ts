/** Checks, before any connection, that the certificates for the `verify_*` settings are present. */

import type { TlsMaterial } from './configurator.ts';

export interface VerifySettings {
  readonly verifyIncoming: boolean;
  readonly verifyIncomingRpc: boolean;
  readonly verifyIncomingHttps?: boolean;
  readonly verifyIncomingGrpc?: boolean;
  readonly verifyOutgoing: boolean;
}

/**
 * Consul's error text when the settings need a certificate that is missing; `undefined` if none is.
 * `source`: where the agent's own certificate comes from.
 */
export function tlsProblem(
  settings: VerifySettings,
  material: TlsMaterial,
  source: 'files' | 'servers' = 'files',
): string | undefined {
  if (settings.verifyOutgoing && material.caPem.length === 0) {
    return 'VerifyOutgoing set, and no CA certificate provided!';
  }
  const verifying = [
    ...(settings.verifyIncoming || settings.verifyIncomingRpc ? [material] : []),
    ...(settings.verifyIncomingHttps ? [material.https ?? material] : []),
    ...(settings.verifyIncomingGrpc ? [material.grpc ?? material] : []),
  ];
  if (verifying.some(({ caPem }) => caPem.length === 0)) {
    return 'VerifyIncoming set but no CA certificates were provided';
  }
  if (source === 'servers' || verifying.every(({ identity }) => identity)) return undefined;
  return (
    'VerifyIncoming requires either a Cert and Key pair in the configuration file, or ' +
    'auto_encrypt/auto_config be enabled'
  );
}
