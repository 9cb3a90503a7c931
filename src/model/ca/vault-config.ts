/** The settings of the CA provider `vault` that the built-in one does not have. */

import type { OpaqueMap } from '../opaque.ts';
import { knownIn, textIn, truthIn } from './settings.ts';
import { type AuthMethod, readAuthMethod } from './vault-auth.ts';

/** Where Vault is, and the credentials of the servers. It contains secrets. */
export interface VaultAccess {
  /** A URL of `http` or `https` without a slash at its end, or `unix://` with a path. */
  readonly address: string;
  readonly namespace: string;
  /** Empty if there is an auth method. */
  readonly token: string;
  readonly authMethod: AuthMethod | null;
  /** Paths of files on each server; empty if they are not set. */
  readonly caFile: string;
  readonly caPath: string;
  readonly certFile: string;
  readonly keyFile: string;
  readonly serverName: string;
  readonly skipVerify: boolean;
}

/** A secrets engine of the type `pki`. */
export interface PkiMount {
  /** Without a slash at either end. */
  readonly path: string;
  readonly namespace: string;
}

export interface VaultConfig {
  readonly access: VaultAccess;
  readonly root: PkiMount;
  readonly intermediate: PkiMount;
}

/** Throws an Error, with Consul's text if there is one. No error contains a secret. */
export function readVaultConfig(config: OpaqueMap | null): VaultConfig {
  const named = knownIn(config);
  const access = accessIn(named);
  const mount = (kind: 'Root' | 'Intermediate'): PkiMount => ({
    path: textIn(named, `${kind}PKIPath`, '').replace(/^\/|\/$/g, ''),
    namespace: textIn(named, `${kind}PKINamespace`, '') || access.namespace,
  });
  const [root, intermediate] = [mount('Root'), mount('Intermediate')];
  if (root.path === '') throw new Error('must provide a valid path to a root PKI backend');
  if (intermediate.path === '') {
    throw new Error('must provide a valid path for the intermediate PKI backend');
  }
  if (root.path === intermediate.path && root.namespace === intermediate.namespace) {
    throw new Error('RootPKIPath and IntermediatePKIPath must differ, or the root is replaced');
  }
  return { access, root, intermediate };
}

function accessIn(named: OpaqueMap): VaultAccess {
  const token = textIn(named, 'Token', '').trim();
  const authMethod = readAuthMethod(named['AuthMethod'] ?? null);
  if (token === '' && authMethod === null) {
    throw new Error('must provide a Vault token or configure a Vault auth method');
  }
  if (token !== '' && authMethod !== null) {
    throw new Error('only one of Vault token or Vault auth method can be provided, but not both');
  }
  const [certFile, keyFile] = [textIn(named, 'CertFile', ''), textIn(named, 'KeyFile', '')];
  if ((certFile === '') !== (keyFile === '')) {
    throw new Error('CertFile and KeyFile must be set together');
  }
  return {
    address: checkedAddress(textIn(named, 'Address', '').trim()),
    namespace: textIn(named, 'Namespace', ''),
    token,
    authMethod,
    caFile: textIn(named, 'CAFile', ''),
    caPath: textIn(named, 'CAPath', ''),
    certFile,
    keyFile,
    serverName: textIn(named, 'TLSServerName', ''),
    skipVerify: truthIn(named, 'TLSSkipVerify'),
  };
}

function checkedAddress(text: string): string {
  const address = addressOf(text);
  if (address !== null) return address;
  throw new Error('Address must be the URL of Vault, such as https://vault.example.com:8200');
}

/** In the form of `VaultAccess`; `null` if the text is no address of Vault. */
export function addressOf(text: string): string | null {
  if (/^unix:\/\/./.test(text)) return text;
  const url = /^https?:\/\//i.test(text) && URL.canParse(text) ? new URL(text) : null;
  if (url === null || url.username + url.password + url.search + url.hash !== '') return null;
  return url.href.replace(/\/$/, '');
}
