/**
 * Reads the service metadata by which a registered gateway says whether it takes tunnels, and
 * whether it only dials out.
 */

export const TUNNELS_META = 'mobius-tunnels';
/**
 * Marks a gateway that only dials out. Its tagged address `wan` is that of a relay, for Consul and
 * Envoy, which know no tunnels.
 */
export const DIALS_OUT_META = 'mobius-dials-out';
/**
 * Marks a gateway that has tunnels for untrusted sites. In a site, the value is the public key with
 * which this process of the gateway proves itself to the hub. Elsewhere it is `1`.
 */
export const SITE_TUNNELS_META = 'mobius-site-tunnels';
/** Marks a gateway of a site that can open no tunnel to its hub. The value says why. */
export const NO_TUNNEL_META = 'mobius-no-tunnel';

type Marked = { readonly Meta?: Readonly<Record<string, string>> | null | undefined } | null;

export function takesTunnels(service: Marked): boolean {
  return service?.Meta?.[TUNNELS_META] === '1';
}

export function dialsOut(service: Marked): boolean {
  return service?.Meta?.[DIALS_OUT_META] === '1';
}
