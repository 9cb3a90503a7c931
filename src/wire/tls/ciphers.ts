/** The cipher suites of TLS 1.2 that can be configured, by their standard names. */

const OPENSSL_ENDINGS: Readonly<Record<string, string>> = {
  AES_128_CBC_SHA: 'AES128-SHA',
  AES_128_CBC_SHA256: 'AES128-SHA256',
  AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  AES_256_CBC_SHA: 'AES256-SHA',
  AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  CHACHA20_POLY1305_SHA256: 'CHACHA20-POLY1305',
};

/** Cipher suites of TLS 1.3 cannot be configured and are always allowed, as in Consul. */
const TLS_13 = 'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256';

const OPENSSL_NAMES: ReadonlyMap<string, string> = new Map(
  ['ECDSA', 'RSA'].flatMap((signature) =>
    Object.entries(OPENSSL_ENDINGS).map(([standard, openssl]): [string, string] => [
      `TLS_ECDHE_${signature}_WITH_${standard}`,
      `ECDHE-${signature}-${openssl}`,
    ]),
  ),
);

export type CipherChoice =
  /** In OpenSSL's format; `undefined`: none are configured. */
  | { readonly ok: true; readonly ciphers: string | undefined }
  | { readonly ok: false; readonly unknown: string };

/** Parses a comma-separated list of names. */
export function cipherChoice(list: string): CipherChoice {
  if (list.trim() === '') return { ok: true, ciphers: undefined };
  const chosen: string[] = [];
  for (const name of list.trim().split(',')) {
    const openssl = OPENSSL_NAMES.get(name);
    if (openssl === undefined) return { ok: false, unknown: name };
    chosen.push(openssl);
  }
  return { ok: true, ciphers: [TLS_13, ...chosen].join(':') };
}

/** The standard names of configured ciphers, separated by commas; `''` for none. */
export function cipherNames(ciphers: string | undefined): string {
  const chosen = (ciphers ?? '').split(':');
  const names = [...OPENSSL_NAMES].filter(([, openssl]) => chosen.includes(openssl));
  return names.map(([standard]) => standard).join(',');
}
