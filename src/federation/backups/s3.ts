/**
 * Backups in an S3-compatible store. Credentials come from the settings, a file or the environment,
 * and are never fetched from a service of the host.
 */

import { fileErrorText } from '../../base/errors/file.ts';
import { textOfFile } from '../../base/text/file.ts';
import * as s3 from '../../wire/s3/client.ts';
import { escaped, type S3Credentials } from '../../wire/s3/signature.ts';
import { readSystemRoots } from '../../wire/tls/system-roots.ts';
import type { Disk, World } from '../../world/world.ts';
import type { BackupStore } from './store.ts';

export interface S3Settings {
  /** `s3://BUCKET/PREFIX`. */
  readonly url: string;
  /** Each of these is empty if it is not set. */
  readonly endpoint: string;
  readonly region: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly credentialsFile: string;
  readonly caFile: string;
}

type S3World = s3.S3World & Pick<World, 'awsVariables'>;

/** The prefix ends with a slash, unless it is empty. `undefined` if the text is no such URL. */
export function readS3Url(text: string): { bucket: string; prefix: string } | undefined {
  const [, bucket, path = ''] = /^s3:\/\/([a-z0-9][\w.-]*)(?:\/(.*))?$/i.exec(text) ?? [];
  const parts = path.split('/').filter((part) => part !== '');
  if (bucket === undefined || parts.some((part) => /^\.\.?$/.test(part))) return undefined;
  return { bucket, prefix: parts.map((part) => `${part}/`).join('') };
}

export function isS3Endpoint(text: string): boolean {
  return /^https?:\/\/[^/?#@\s]+\/?$/i.test(text) && URL.canParse(text);
}

/** Files are read at the first call, so each backup uses the credentials of its time. */
export function s3Store(world: S3World, settings: S3Settings): BackupStore {
  const { prefix = '' } = readS3Url(settings.url) ?? {};
  let opened: Promise<s3.S3Bucket> | undefined;
  const bucket = (): Promise<s3.S3Bucket> => {
    opened ??= bucketOf(world, settings);
    return opened;
  };
  return {
    list: async () =>
      (await s3.listObjects(world, await bucket(), prefix)).map(({ name, bytes }) => ({
        Name: name,
        Bytes: bytes,
        Node: '',
      })),
    piece: async ({ Name }, offset) => s3.readObject(world, await bucket(), prefix + Name, offset),
    remove: async ({ Name }) => s3.deleteObject(world, await bucket(), prefix + Name),
    async put(Name, content) {
      await s3.putObject(world, await bucket(), prefix + Name, content);
      return { Name, Bytes: content.bytes, Node: '' };
    },
  };
}

async function bucketOf(world: S3World, settings: S3Settings): Promise<s3.S3Bucket> {
  const variable = (name: string): string => world.awsVariables?.[`AWS_${name}`]?.trim() ?? '';
  const bucket = readS3Url(settings.url)?.bucket;
  if (bucket === undefined) throw new Error('its URL must be s3://BUCKET or s3://BUCKET/PREFIX');
  const credentials = await credentialsOf(world.disk, settings, variable);
  const region = settings.region || variable('REGION') || variable('DEFAULT_REGION') || 'us-east-1';
  const endpoint = settings.endpoint || variable('ENDPOINT_URL_S3') || variable('ENDPOINT_URL');
  if (!/^[\w-]+$/.test(region)) throw new Error(`${JSON.stringify(region)} is not a region`);
  if (endpoint !== '' && !isS3Endpoint(endpoint)) {
    throw new Error('its endpoint must be https://HOST or http://HOST, with a port if needed');
  }
  const url = bucketUrl(bucket, endpoint, region);
  const caFile = settings.caFile || variable('CA_BUNDLE');
  const caPem = caFile ? [await textIn(world.disk, caFile)] : await readSystemRoots(world.disk);
  return { url, region, credentials, caPem };
}

/** AWS has the bucket in the host, unless a dot in its name would not fit the certificate. */
function bucketUrl(bucket: string, endpoint: string, region: string): string {
  if (endpoint !== '') return `${new URL(endpoint).origin}/${escaped(bucket)}`;
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  return /^[a-z0-9-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`;
}

async function credentialsOf(
  disk: Disk,
  { accessKeyId, secretAccessKey, credentialsFile }: S3Settings,
  variable: (name: string) => string,
): Promise<S3Credentials> {
  if (accessKeyId !== '') return { keyId: accessKeyId, secret: secretAccessKey, sessionToken: '' };
  const inVariables = variable('ACCESS_KEY_ID') !== '';
  const path = credentialsFile || (inVariables ? '' : variable('SHARED_CREDENTIALS_FILE'));
  const profile = variable('PROFILE') || 'default';
  const value = path === '' ? variable : profileIn(await textIn(disk, path), profile);
  const [keyId, secret] = [value('ACCESS_KEY_ID'), value('SECRET_ACCESS_KEY')];
  if (keyId !== '' && secret !== '') return { keyId, secret, sessionToken: value('SESSION_TOKEN') };
  throw new Error(
    path === ''
      ? 'it has no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.s3.credentials_file'
      : `${path} has no aws_access_key_id and aws_secret_access_key under [${profile}]`,
  );
}

/** AWS's shared credentials file. Lines above the first heading count for every profile. */
function profileIn(text: string, profile: string): (name: string) => string {
  const values = new Map<string, string>();
  let section = profile;
  for (const line of text.split(/[\r\n]+/).map((one) => one.trim())) {
    section = /^\[(.*)\]$/.exec(line)?.[1]?.trim() ?? section;
    const [, name, value = ''] = /^aws_(\w+)\s*=\s*["']?([^\s"']*)/i.exec(line) ?? [];
    if (name !== undefined && section === profile) values.set(name.toUpperCase(), value);
  }
  return (name) => values.get(name) ?? '';
}

async function textIn(disk: Disk, path: string): Promise<string> {
  const bytes = await disk.readFile(path).catch((cause: unknown) => {
    throw new Error(fileErrorText('open', path, cause), { cause });
  });
  const read = textOfFile(bytes);
  if (read.ok) return read.text;
  throw new Error(`${path} is neither UTF-8 nor UTF-16, at line ${read.line}`);
}
