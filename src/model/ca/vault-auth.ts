/** `AuthMethod` in the settings of the CA provider `vault`: the request that gets a token. */

import type { MsgpackAny } from '../../wire/msgpack/reader.ts';
import { isMap } from '../later-fields.ts';
import type { OpaqueMap } from '../opaque.ts';
import { folded } from './settings.ts';

export interface AuthMethod {
  readonly type: string;
  /** The path below `/v1/`. */
  readonly loginPath: string;
  /** Fields of the request. They contain secrets. */
  readonly fields: OpaqueMap;
  /** More fields, each with the path of the file that has its value. They are read at each login. */
  readonly files: Readonly<Record<string, string>>;
}

/** How long the token is valid after a renewal. */
export interface TokenLease {
  /** 0: it never expires. */
  readonly leftMs: number;
  /** Whether it will expire whatever the server does. */
  readonly isEnding: boolean;
}

type Credentials = Pick<AuthMethod, 'fields' | 'files'>;

const SERVICE_ACCOUNT_TOKEN = '/var/run/secrets/kubernetes.io/serviceaccount/token';

/** Methods whose parameters are sent as they are; for some, one of them also ends the path. */
const PLAIN: ReadonlyMap<string, string | null> = new Map([
  ...['cert', 'github', 'cf', 'kerberos'].map((type) => [type, null] as const),
  ...['userpass', 'ldap', 'okta', 'radius'].map((type) => [type, 'username'] as const),
  ['oci', 'role'],
]);

/** Methods of clouds, with the parameters that hold a finished proof. */
const CLOUDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['aws', ['pkcs7', 'identity', 'iam_request_headers']],
  ['alicloud', ['identity_request_headers']],
  ['azure', ['jwt']],
  ['gcp', ['jwt']],
]);

/** `null` if none is set. Throws an Error that contains no secret. */
export function readAuthMethod(block: MsgpackAny): AuthMethod | null {
  if (block === null) return null;
  if (!isMap(block)) throw new Error('AuthMethod must be an object with Type and Params');
  const named = new Map(Object.entries(block).map(([key, value]) => [folded(key), value]));
  const unknown = Object.keys(block).find((key) => !/^(type|mountpath|params)$/.test(folded(key)));
  if (unknown !== undefined) throw new Error(`AuthMethod has no setting "${unknown}"`);
  const [type, mount] = [text(named.get('type')), text(named.get('mountpath'))];
  const params = named.get('params') ?? {};
  if (!isMap(params)) throw new Error('Params of AuthMethod must be an object');
  const last = PLAIN.get(type);
  const path = ['auth', mount.replace(/^\/|\/$/g, '') || type, 'login'];
  if (last) path.push(required(params, last));
  return { type, loginPath: path.join('/'), ...credentials(type, params) };
}

function credentials(type: string, params: OpaqueMap): Credentials {
  const has = (...keys: readonly string[]) => keys.some((key) => text(params[key]) !== '');
  const asGiven = { fields: params, files: {} };
  const proofs = CLOUDS.get(type);
  if (PLAIN.has(type) || (proofs !== undefined && has(...proofs))) return asGiven;
  if (type === 'approle') {
    if (has('role_id', 'secret_id')) return asGiven;
    const secret = has('secret_id_file_path') && { secret_id: text(params['secret_id_file_path']) };
    return { fields: {}, files: { role_id: required(params, 'role_id_file_path'), ...secret } };
  }
  if (type !== 'jwt' && type !== 'kubernetes') throw new Error(unsupported(type));
  const role = required(params, 'role');
  if (has('jwt')) return asGiven;
  const jwt =
    type === 'jwt' ? required(params, 'path') : text(params['token_path']) || SERVICE_ACCOUNT_TOKEN;
  return { fields: { role }, files: { jwt } };
}

function unsupported(type: string): string {
  if (type === 'token') return 'auth method "token" is not supported: set Token instead';
  if (!CLOUDS.has(type)) return `auth method "${type}" is not supported`;
  return (
    `auth method "${type}" is not supported with credentials from the cloud's metadata service: ` +
    'use "jwt", "approle" or "cert", or let Vault Proxy log in and give its address'
  );
}

function required(params: OpaqueMap, key: string): string {
  const value = text(params[key]);
  if (value === '') throw new Error(`missing '${key}' value in Params of AuthMethod`);
  return value;
}

function text(value: MsgpackAny | undefined): string {
  return typeof value === 'string' ? value.trim() : '';
}
