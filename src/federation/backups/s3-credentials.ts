/**
 * Finds the credentials for S3: a key in the settings, the environment or AWS's shared files, or a
 * role. A service of the host is asked only if `backup.s3.role` names it, never as a last resort.
 */

import { textOf } from '../../base/errors/text.ts';
import { Memo } from '../../base/memoize.ts';
import { SECOND_MS } from '../../base/time.ts';
import { awsHost } from '../../wire/s3/address.ts';
import type { Profile } from '../../wire/s3/profiles.ts';
import * as roles from '../../wire/s3/roles.ts';
import type { S3Credentials } from '../../wire/s3/signature.ts';
import {
  type AwsFiles,
  type AwsWorld,
  awsVariable,
  endpointOf,
  expandHome,
  fileText,
  keySource,
} from './s3-files.ts';
import { isS3Endpoint, type S3Settings } from './s3-settings.ts';

/** The temporary credentials of a role are reused for this long, unless they expire earlier. */
const REUSE_MS = 300 * SECOND_MS;
const EXPIRY_MARGIN_MS = 60 * SECOND_MS;
const SESSION_NAME = 'mobius-backup';
const ECS_AGENT = '169.254.170.2';
/**
 * The hosts to which AWS's programs send the token of a container without TLS, besides loopback.
 */
const CONTAINER_AGENTS = [ECS_AGENT, '169.254.170.23', '[fd00:ec2::23]', 'localhost', '[::1]'];

/** Settings of a profile with which AWS's programs get credentials, and what to do instead. */
const NOT_FOLLOWED: Readonly<Record<string, string>> = {
  web_identity_token_file: 'set backup.s3.role to "web-identity"',
  credential_source: 'set backup.s3.role, or give the profile a source_profile',
  credential_process: 'let that program write a credentials file, which is read for each backup',
  sso_session: 'a server needs a key or a role',
  sso_start_url: 'a server needs a key or a role',
  mfa_serial: 'a server needs a role without a second factor',
};

export interface CredentialSearch {
  readonly world: AwsWorld;
  readonly settings: S3Settings;
  readonly files: AwsFiles;
  readonly region: string;
  readonly caPem: readonly string[];
}

/**
 * Caches the credentials of a role, so that its service is not asked before each request to the
 * store.
 */
const OF_ROLES = new Memo<S3Settings, { credentials: S3Credentials; untilMs: number }>();

export async function credentialsOf(search: CredentialSearch): Promise<S3Credentials> {
  const { world, settings } = search;
  const known = OF_ROLES.get(settings, '');
  if (known !== undefined && world.clock.monotonic() < known.untilMs) return known.credentials;
  const credentials = await (settings.role === '' ? keyOf(search) : roleOf(search));
  if ('expiresAtMs' in credentials) {
    const leftMs = credentials.expiresAtMs - world.clock.now() - EXPIRY_MARGIN_MS;
    const untilMs = world.clock.monotonic() + Math.min(leftMs || 0, REUSE_MS);
    OF_ROLES.forget(settings);
    OF_ROLES.from(settings, '', () => ({ credentials, untilMs }));
  }
  return credentials;
}

type Found = S3Credentials | roles.RoleCredentials;

async function keyOf(search: CredentialSearch): Promise<Found> {
  const { world, settings, files } = search;
  const source = keySource(world, settings);
  if (source === 'settings') {
    return { keyId: settings.accessKeyId, secret: settings.secretAccessKey, sessionToken: '' };
  }
  if (source === 'variables') {
    const key = keyIn((name) => awsVariable(world, name.toUpperCase()));
    if (key !== undefined) return key;
    throw new Error('AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY');
  }
  if (files.paths.length > 0) return profileKey(search, [files.name]);
  const has = (...names: string[]): boolean => names.some((name) => awsVariable(world, name));
  const offered =
    (has('WEB_IDENTITY_TOKEN_FILE') && 'web-identity') ||
    (has('CONTAINER_CREDENTIALS_FULL_URI', 'CONTAINER_CREDENTIALS_RELATIVE_URI') && 'container');
  throw new Error(
    offered
      ? `it has no credentials: to use the role that the environment offers, set backup.s3.role to "${offered}"`
      : 'it has no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, backup.s3.credentials_file, or backup.s3.role',
  );
}

function keyIn(value: (name: string) => string | undefined): S3Credentials | undefined {
  const [keyId, secret] = [value('access_key_id'), value('secret_access_key')];
  const sessionToken = value('session_token') || value('security_token') || '';
  return keyId && secret ? { keyId, secret, sessionToken } : undefined;
}

/**
 * Gets the credentials of the AWS profile `chain[0]`, following `source_profile` to assume a role.
 * The rest of `chain` are the profiles that led here, by which a loop is detected.
 */
async function profileKey(search: CredentialSearch, chain: readonly string[]): Promise<Found> {
  const { files } = search;
  const [name = '', ...users] = chain;
  const profile: Profile = files.profile(name) ?? new Map();
  const where = files.paths.join(' or ');
  const key = keyIn((one) => profile.get(`aws_${one}`));
  const [arn, source] = [profile.get('role_arn'), profile.get('source_profile')];
  if (key !== undefined && (!arn || !source || users.length > 0)) return key;
  const [unusable, remedy] = Object.entries(NOT_FOLLOWED).find(([one]) => profile.get(one)) ?? [];
  if (unusable !== undefined) {
    throw new Error(`[${name}] in ${where} has ${unusable}, which is not followed: ${remedy}`);
  }
  if (!arn || !source) {
    throw new Error(`${where} has no aws_access_key_id and aws_secret_access_key under [${name}]`);
  }
  if (users.includes(name)) throw new Error(`source_profile in ${where} leads back to [${name}]`);
  const sourceKey = await profileKey(search, [source, ...chain]);
  const role = stsRole(search, arn, profile.get('role_session_name'));
  const externalId = profile.get('external_id') ?? '';
  return during(arn, roles.assumeWithKey(search.world, { ...role, externalId }, sourceKey));
}

function roleOf(search: CredentialSearch): Promise<Found> {
  const { role } = search.settings;
  if (role === 'web-identity') return during('of the web identity', webIdentityRole(search));
  if (role === 'container') return during('of the container', containerRole(search));
  if (role === 'instance') return during('of the instance', instanceRole(search));
  throw new Error(`backup.s3.role cannot be ${JSON.stringify(role)}`);
}

/**
 * Adds the role to the error of `work`. The result is a plain `Error`, so that a refusal by the
 * credential service is not mistaken for a refusal by the S3 store.
 */
function during(role: string, work: Promise<Found>): Promise<Found> {
  return work.catch((cause: unknown) => {
    throw new Error(`the role ${role} gave no credentials: ${textOf(cause)}`, { cause });
  });
}

function stsRole({ world, files, region, caPem }: CredentialSearch, arn: string, session = '') {
  const endpoint = endpointOf(world, files, 'sts') || `https://${awsHost('sts', region)}`;
  if (!isS3Endpoint(endpoint)) throw new Error('the endpoint of STS must be https://HOST');
  return { endpoint, region, caPem, arn, sessionName: session || SESSION_NAME };
}

async function webIdentityRole(search: CredentialSearch): Promise<Found> {
  const { world, files } = search;
  const value = (name: string): string =>
    awsVariable(world, name) || files.setting('sts', name.toLowerCase());
  const [path, arn] = [value('WEB_IDENTITY_TOKEN_FILE'), value('ROLE_ARN')];
  if (path === '' || arn === '') {
    throw new Error('AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN must be set');
  }
  const token = (await fileText(world.disk, expandHome(world, path))).trim();
  return roles.assumeWithToken(world, stsRole(search, arn, value('ROLE_SESSION_NAME')), token);
}

async function containerRole({ world, caPem }: CredentialSearch): Promise<Found> {
  const url = containerUrl((name) => awsVariable(world, name));
  const path = awsVariable(world, 'CONTAINER_AUTHORIZATION_TOKEN_FILE');
  const token = path
    ? await fileText(world.disk, path)
    : awsVariable(world, 'CONTAINER_AUTHORIZATION_TOKEN');
  return roles.containerCredentials(world, { url, caPem }, token.trim());
}

/**
 * Returns the URL from which a container gets its role's credentials, as the `AWS_CONTAINER_`
 * variables give it. Throws if they give none, or plain HTTP to an unknown host.
 */
export function containerUrl(variable: (name: string) => string): URL {
  const relative = variable('CONTAINER_CREDENTIALS_RELATIVE_URI').replace(/^\/?(?=.)/, '/');
  const text = relative
    ? `http://${ECS_AGENT}${relative}`
    : variable('CONTAINER_CREDENTIALS_FULL_URI');
  if (!/^https?:/i.test(text) || !URL.canParse(text)) {
    throw new Error(
      'AWS_CONTAINER_CREDENTIALS_FULL_URI must be a URL, or AWS_CONTAINER_CREDENTIALS_RELATIVE_URI a path',
    );
  }
  const url = new URL(text);
  const isLocal = CONTAINER_AGENTS.includes(url.hostname) || /^127\.[\d.]+$/.test(url.hostname);
  if (isLocal || url.protocol === 'https:') return url;
  throw new Error(`AWS_CONTAINER_CREDENTIALS_FULL_URI needs https for the host ${url.hostname}`);
}

async function instanceRole({ world, files, caPem }: CredentialSearch): Promise<Found> {
  const url = metadataUrl(
    (name) => awsVariable(world, name) || files.setting('sts', name.toLowerCase()),
  );
  return roles.instanceCredentials(world, { url, caPem });
}

/** Where the metadata service of an instance answers. Throws if the variables forbid its use. */
export function metadataUrl(variable: (name: string) => string): URL {
  if (variable('EC2_METADATA_DISABLED').toLowerCase() === 'true') {
    throw new Error('AWS_EC2_METADATA_DISABLED is set');
  }
  const isIpv6 = variable('EC2_METADATA_SERVICE_ENDPOINT_MODE').toLowerCase() === 'ipv6';
  const usual = isIpv6 ? 'http://[fd00:ec2::254]' : 'http://169.254.169.254';
  const endpoint = variable('EC2_METADATA_SERVICE_ENDPOINT') || usual;
  if (isS3Endpoint(endpoint)) return new URL(endpoint);
  throw new Error('AWS_EC2_METADATA_SERVICE_ENDPOINT must be http://HOST, with a port if needed');
}
