/**
 * Encodes and checks the peering token, by which one cluster offers a peering to another. It is
 * JSON in base64, and has the addresses, root certificates and one-time secret of the offering
 * cluster.
 */

import { X509Certificate } from 'node:crypto';
import { splitHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import { RemoteInfo } from './peering.ts';

/** Limits of what another cluster can make this one store and dial. */
export const ADDRESSES_MAX = 256;
export const ROOTS_MAX = 32;
const TOKEN_LENGTH_MAX = 256 * 1024;
const PEM_LENGTH_MAX = 32 * 1024;
const TEXT_LENGTH_MAX = 300;

export interface PeeringToken {
  /**
   * The root certificates of the offering cluster's mesh. Without any, the connection has no TLS.
   */
  readonly CA: readonly string[];
  readonly ManualServerAddresses: readonly string[];
  readonly ServerAddresses: readonly string[];
  readonly ServerName: string;
  readonly PeerID: string;
  readonly EstablishmentSecret: string;
  readonly Remote: RemoteInfo;
}

export function encodePeeringToken(token: PeeringToken): string {
  const { ManualServerAddresses: manual } = token;
  const shown = { ...token, ManualServerAddresses: manual.length === 0 ? null : manual };
  return Buffer.from(JSON.stringify(shown)).toString('base64');
}

/** Throws for a text that is no usable token. Blanks and line breaks, as mail adds them, do no harm. */
export function decodePeeringToken(text: string): PeeringToken {
  const fields = fieldsOf(text);
  const remote = objectOr(fields['Remote']);
  const token: PeeringToken = {
    CA: textsIn(fields, 'CA'),
    ManualServerAddresses: textsIn(fields, 'ManualServerAddresses'),
    ServerAddresses: textsIn(fields, 'ServerAddresses'),
    ServerName: textIn(fields, 'ServerName'),
    PeerID: textIn(fields, 'PeerID'),
    EstablishmentSecret: textIn(fields, 'EstablishmentSecret'),
    Remote: RemoteInfo.of({ Datacenter: textIn(remote, 'Datacenter') }),
  };
  const violation = tokenViolation(token);
  if (violation !== null) throw new Error(violation);
  return token;
}

type Fields = Readonly<Record<string, unknown>>;

function fieldsOf(text: string): Fields {
  if (text.length > TOKEN_LENGTH_MAX) throw undecodable('it is too long');
  const plain = text.replace(/\s/g, '');
  if (/[^A-Za-z0-9+/=]/.test(plain)) throw undecodable('illegal base64 data');
  try {
    return objectOr(JSON.parse(Buffer.from(plain, 'base64').toString('utf8')));
  } catch (cause) {
    throw undecodable('it is cut off, or no peering token: copy it again', cause);
  }
}

function undecodable(why: string, cause?: unknown): Error {
  return new Error(`failed to decode token: ${why}`, { cause });
}

function objectOr(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

function textIn(fields: Fields, name: string): string {
  const value = fields[name] ?? '';
  if (typeof value === 'string' && value.length <= TEXT_LENGTH_MAX) return value;
  throw undecodable(`${name} is no short text`);
}

function textsIn(fields: Fields, name: string): readonly string[] {
  const value = fields[name] ?? [];
  if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value;
  throw undecodable(`${name} is no list of texts`);
}

function tokenViolation(token: PeeringToken): string | null {
  const roots = rootsViolation(token.CA);
  if (roots !== null) return `peering token invalid CA: ${roots}`;
  const addresses = [...token.ManualServerAddresses, ...token.ServerAddresses];
  if (addresses.length === 0) return 'peering token server addresses value is empty';
  if (token.CA.length > 0 && token.ServerName === '')
    return 'peering token server name value is empty';
  if (token.PeerID === '') return 'peering token peer ID value is empty';
  return addressesViolation(addresses);
}

/** What is wrong with the addresses of a peer; `null` if each is `host:port`. */
export function addressesViolation(addresses: readonly string[]): string | null {
  if (addresses.length > ADDRESSES_MAX) return `more than ${ADDRESSES_MAX} addresses of servers`;
  const wrong = addresses.find((address) => !isAddress(address));
  if (wrong === undefined) return null;
  return `${printable(wrong.slice(0, TEXT_LENGTH_MAX))} is not a valid peering server address: write HOST:PORT`;
}

function isAddress(address: string): boolean {
  if (!/^([\w.-]{1,253}|\[[\da-f:.]{2,45}\]):\d{1,5}$/i.test(address)) return false;
  try {
    splitHostPort(address);
    return true;
  } catch {
    // The port is out of range.
    return false;
  }
}

/**
 * What is wrong with the roots of a peer; `null` if each text is exactly one certificate. A proxy
 * would reject anything else.
 */
export function rootsViolation(pems: readonly string[]): string | null {
  if (pems.length > ROOTS_MAX) return `more than ${ROOTS_MAX} roots`;
  const wrong = pems.findIndex((pem) => fingerprintOf(pem) === null);
  return wrong < 0 ? null : `root ${wrong + 1} is no certificate in PEM`;
}

const ONE_CERTIFICATE =
  /^\s*-----BEGIN CERTIFICATE-----\r?\n[A-Za-z0-9+/=\r\n]+-----END CERTIFICATE-----\s*$/;

/** The fingerprint of a certificate; `null` unless the text is exactly one certificate. */
export function fingerprintOf(pem: string): string | null {
  if (pem.length > PEM_LENGTH_MAX || !ONE_CERTIFICATE.test(pem)) return null;
  try {
    return new X509Certificate(pem).fingerprint256;
  } catch {
    // The text is no certificate, which the caller reports.
    return null;
  }
}
