/** The TLS settings of the server port, of HTTPS and of gRPC. */

import { cipherChoice } from '../wire/tls/ciphers.ts';
import type { ListenerTlsPlan, TlsFiles, TlsPlan } from './plan.ts';
import type { Settings } from './settings.ts';

type Section = 'internal_rpc' | 'https' | 'grpc';

export function tlsOf(settings: Settings): TlsPlan {
  const truth = (name: 'verify_incoming' | 'verify_outgoing' | 'verify_server_hostname') =>
    settings.bool(`tls.internal_rpc.${name}`) ??
    settings.bool(`tls.defaults.${name}`) ??
    settings.bool(name) ??
    false;
  const verifyIncoming = truth('verify_incoming');
  const verifyServerHostname = truth('verify_server_hostname');
  return {
    ...sectionOf(settings, 'internal_rpc'),
    https: sectionOf(settings, 'https'),
    grpc: sectionOf(settings, 'grpc'),
    verifyIncoming,
    verifyIncomingRpc: verifyIncoming || (settings.bool('verify_incoming_rpc') ?? false),
    verifyIncomingGrpc:
      settings.bool('tls.grpc.verify_incoming') ??
      settings.bool('tls.defaults.verify_incoming') ??
      false,
    verifyIncomingHttps:
      settings.bool('tls.https.verify_incoming') ??
      (settings.bool('verify_incoming_https') ||
        (settings.bool('tls.defaults.verify_incoming') ??
          settings.bool('verify_incoming') ??
          false)),
    verifyOutgoing: truth('verify_outgoing') || verifyServerHostname,
    verifyServerHostname,
  };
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
  const text = (name: string): string | undefined =>
    settings.string(`tls.${section}.${name}`) ??
    settings.string(`tls.defaults.${name}`) ??
    settings.string(name);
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
