/** The TLS settings of the server port, of HTTPS and of gRPC. */

import { cipherChoice } from '../wire/tls/ciphers.ts';
import type { Settings } from './settings.ts';

type Section = 'internal_rpc' | 'https' | 'grpc';
type TextName =
  `ca_${'file' | 'path'}` | `${'cert' | 'key'}_file` | `tls_${'cipher_suites' | 'min_version'}`;

export interface ListenerTlsPlan extends TlsFiles {
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** Allowed TLS 1.2 cipher suites, in OpenSSL's format; absent: OpenSSL's default. */
  readonly ciphers?: string;
}

export interface TlsFiles {
  readonly caFile?: string;
  /** A file of CAs, or a directory tree of such files. */
  readonly caPath?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
}

export type TlsPlan = ReturnType<typeof tlsOf>;

/**
 * The files, versions and ciphers at the top are those of the server port and its clients. A
 * listener without a CA, or without a certificate, uses that of the server port.
 */
export function tlsOf(settings: Settings) {
  const truth = (name: 'verify_incoming' | 'verify_outgoing' | 'verify_server_hostname') =>
    settings.get(`tls.internal_rpc.${name}`) ??
    settings.get(`tls.defaults.${name}`) ??
    settings.get(name);
  const verifyIncoming = truth('verify_incoming');
  const verifyServerHostname = truth('verify_server_hostname');
  return {
    ...sectionOf(settings, 'internal_rpc'),
    https: sectionOf(settings, 'https'),
    grpc: sectionOf(settings, 'grpc'),
    verifyIncoming,
    verifyIncomingRpc: verifyIncoming || settings.get('verify_incoming_rpc'),
    verifyIncomingGrpc:
      settings.get('tls.grpc.verify_incoming') ??
      settings.get('tls.defaults.verify_incoming') ??
      false,
    verifyIncomingHttps:
      settings.get('tls.https.verify_incoming') ??
      (settings.get('verify_incoming_https') ||
        (settings.get('tls.defaults.verify_incoming') ?? settings.get('verify_incoming'))),
    verifyOutgoing: truth('verify_outgoing') || verifyServerHostname,
    verifyServerHostname,
  } as const;
}

/** All files and folders that the settings name, each once. */
export function tlsPaths(tls: TlsPlan): readonly string[] {
  return [...new Set([tls, tls.https, tls.grpc].flatMap(pathsOf))].filter(
    (path) => path !== undefined,
  );
}

export function haveSameFiles(a: TlsFiles, b: TlsFiles): boolean {
  return pathsOf(a).every((path, place) => path === pathsOf(b)[place]);
}

function pathsOf(files: TlsFiles): readonly (string | undefined)[] {
  return [files.caFile, files.caPath, files.certFile, files.keyFile];
}

/** A key of the section overrides that of `tls.defaults`, which overrides that of the top level. */
function sectionOf(settings: Settings, section: Section): ListenerTlsPlan {
  const text = (name: TextName): string | undefined =>
    settings.given(`tls.${section}.${name}`) ??
    settings.given(`tls.defaults.${name}`) ??
    settings.given(name);
  // `values.ts` rejects invalid names.
  const choice = cipherChoice(text('tls_cipher_suites') ?? '');
  return {
    ...given({
      caFile: text('ca_file'),
      caPath: text('ca_path'),
      certFile: text('cert_file'),
      keyFile: text('key_file'),
      ciphers: choice.ok ? choice.ciphers : undefined,
    }),
    minVersion: /^tls(13|v1_3)$/i.test(text('tls_min_version') ?? '') ? 'TLSv1.3' : 'TLSv1.2',
  };
}

/** The texts that are set and not empty. */
function given<K extends string>(
  texts: Readonly<Record<K, string | undefined>>,
): { readonly [name in K]?: string } {
  const entries = Object.entries(texts).filter(([, text]) => text !== undefined && text !== '');
  return Object.fromEntries(entries) as { readonly [name in K]?: string };
}
