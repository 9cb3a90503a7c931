/**
 * Warns of a datacenter that seems to run on an image from before the rotation of its certificate
 * authority. Such a host fails every TLS handshake, so it cannot send a stamp. The only sign is
 * that its refused certificate names the replaced authority as its issuer.
 *
 * Anybody can make a certificate with that name. So this only raises a warning, and only for a
 * datacenter that is offline anyway.
 */

import { MINUTE_MS } from '../../base/time.ts';
import type { StoreSource } from '../../state/store/store.ts';
import { TlsError } from '../../world/errors.ts';
import type { Clock, Network } from '../../world/world.ts';
import { nameAuthority } from '../joining/authority.ts';
import type { LinksView } from '../links/view.ts';
import { secretsOfDatacenter, sharedSecretsIn } from '../secrets/shared-secrets.ts';
import { type Warnings, warning } from '../status/warnings.ts';

/**
 * The warning ends this long after the last refused handshake. A running host causes several in
 * that time.
 */
const REMEMBERED_MS = 2 * MINUTE_MS;

export interface FormerAuthorityDeps {
  readonly datacenter: string;
  readonly store: StoreSource;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly views: { readonly links: LinksView };
  readonly warnings: Pick<Warnings, 'derive'>;
}

/** Wraps a server's network, and looks at the certificates that it refuses in either direction. */
export function watchFormerAuthorities(network: Network, deps: FormerAuthorityDeps): Network {
  const noteAndThrow = (error: unknown): never => {
    if (error instanceof TlsError && error.failure === 'untrusted' && error.certificate) {
      noteIssuer(deps, error.certificate.issuer);
    }
    throw error;
  };
  return {
    ...network,
    tlsClient: (stream, options) => network.tlsClient(stream, options).catch(noteAndThrow),
    tlsServer: (stream, options) =>
      listOffline(deps).length === 0
        ? network.tlsServer(stream, options)
        : network.tlsServer(stream, { describesRefused: true, ...options }).catch(noteAndThrow),
  };
}

function listOffline({ views }: FormerAuthorityDeps): readonly string[] {
  return [...views.links].flatMap(([name, { state }]) => (state === 'down' ? name : []));
}

function noteIssuer(deps: FormerAuthorityDeps, issuer: string): void {
  const { datacenter, store, clock, warnings } = deps;
  const secrets = sharedSecretsIn(store.view());
  const place = listOffline(deps).find((name) => {
    const former = secretsOfDatacenter(secrets, name)?.authority?.former ?? [];
    return former.some((_, at) => nameAuthority(name, at + 1) === issuer);
  });
  if (place === undefined) return;
  const untilMs = clock.monotonic() + REMEMBERED_MS;
  const fields = { datacenter, place, witnesses: [datacenter], sign: 'former-ca' } as const;
  warnings.derive(`former authority of ${place}`, () =>
    clock.monotonic() < untilMs && listOffline(deps).includes(place)
      ? [warning('lineage.went-back', fields)]
      : [],
  );
}
