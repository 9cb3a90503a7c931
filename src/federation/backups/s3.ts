/** Backups in an S3-compatible store: finds the bucket that the settings describe, and uses it. */

import {
  ADDRESSING_STYLES,
  isAwsRegion,
  isIpEndpoint,
  isRegion,
  USUAL_REGION,
} from '../../wire/s3/address.ts';
import { Bucket } from '../../wire/s3/bucket.ts';
import * as s3 from '../../wire/s3/client.ts';
import { Refused } from '../../wire/s3/failures.ts';
import { readSystemRoots } from '../../wire/tls/system-roots.ts';
import { credentialsOf } from './s3-credentials.ts';
import {
  type AwsWorld,
  awsVariable,
  endpointOf,
  expandHome,
  fileText,
  readAwsFiles,
} from './s3-files.ts';
import { isS3Endpoint, readS3Url, type S3Settings } from './s3-settings.ts';
import { type BackupSource, type BackupStore, StoreDenial, StoreLoss } from './store.ts';

/** The size of the pieces in which a backup is read. `backup fetch` gets each in one RPC reply. */
const PIECE_BYTES = 4 * 1024 * 1024;
/**
 * Matches the error messages, other than `AccessDenied`, with which S3 stores refuse to delete a
 * locked object.
 */
const LOCKED = /WORM|(?<!b)locked|retention|immutable/i;

/**
 * Returns the S3 bucket as a store for one backup. AWS's configuration files are read at its first
 * request, so each backup uses the current credentials.
 */
export function s3Store(world: AwsWorld, settings: S3Settings): BackupStore {
  const { prefix, bucket } = placeOf(world, settings);
  const encryption = { kind: settings.encryption, kmsKeyId: settings.kmsKeyId };
  return {
    ...reading(prefix, bucket, () => undefined),
    list: async () => (await s3.listObjects(await bucket(), prefix).catch(denied)).map(stored),
    remove: async ({ Name }) => s3.deleteObject(await bucket(), prefix + Name).catch(denied),
    async put(Name, content) {
      const outcome = await s3.putObject(await bucket(), prefix + Name, content, encryption);
      return { Name, Bytes: content.bytes, Node: '', isVerifiedByStore: outcome === 'confirmed' };
    },
  };
}

/**
 * Returns the S3 bucket as the source for a restore, which reads the first version of each object.
 * Even with Object Lock, a stolen key can hide a backup behind a delete marker or a new version;
 * mobius writes each name only once, so the first version is the real backup.
 */
export function s3History(world: AwsWorld, settings: S3Settings): BackupSource {
  const { prefix, bucket } = placeOf(world, settings);
  let objects = new Map<string, s3.S3Object>();
  return {
    ...reading(prefix, bucket, (name) => objects.get(name)?.versionId),
    async list() {
      const current = await s3.listObjects(await bucket(), prefix);
      const first = (await s3.listFirstVersions(await bucket(), prefix)) ?? [];
      objects = new Map([...current, ...first].map((one) => [one.name, one]));
      return [...objects.values()].map(stored);
    },
  };
}

function stored({ name, bytes, isArchived }: s3.S3Object) {
  return { Name: name, Bytes: bytes, Node: '', ...(isArchived && { isArchived }) };
}

function denied(error: unknown): never {
  const isLocked = error instanceof Refused && error.status < 500 && LOCKED.test(error.message);
  if (isLocked || (error instanceof Refused && error.isDenied)) {
    throw new StoreDenial(error.message, { cause: error });
  }
  throw error;
}

function reading(
  prefix: string,
  bucket: () => Promise<Bucket>,
  versionOf: (name: string) => string | undefined,
): Omit<BackupSource, 'list'> {
  async function* read(name: string, from: number, to: number): AsyncGenerator<Uint8Array> {
    const part = { key: prefix + name, versionId: versionOf(name), from, to };
    try {
      yield* s3.readObject(await bucket(), part);
    } catch (error) {
      const isGone = error instanceof Refused && error.code === 'NoSuchKey';
      if (isGone) throw new StoreLoss(error.message, { cause: error });
      denied(error);
    }
  }
  return {
    whole: ({ Name, Bytes }) => read(Name, 0, Bytes),
    async piece({ Name }, offset) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of read(Name, offset, offset + PIECE_BYTES)) chunks.push(chunk);
      return Buffer.concat(chunks);
    },
  };
}

function placeOf(world: AwsWorld, settings: S3Settings) {
  const { prefix = '' } = readS3Url(settings.url) ?? {};
  let opened: Promise<Bucket> | undefined;
  const bucket = (): Promise<Bucket> => {
    opened ??= openBucket(world, settings, prefix);
    return opened;
  };
  return { prefix, bucket };
}

async function openBucket(world: AwsWorld, settings: S3Settings, prefix: string): Promise<Bucket> {
  const name = readS3Url(settings.url)?.bucket;
  if (name === undefined) throw new Error('its URL must be s3://BUCKET or s3://BUCKET/PREFIX');
  const files = await readAwsFiles(world, settings);
  const endpoint = settings.endpoint || endpointOf(world, files, 's3');
  // At AWS the region is part of the host name. So without a custom endpoint, a region from the
  // files is used only if it is one of AWS, and not that of another vendor's store.
  const inFiles = files.setting('s3', 'region');
  const region =
    settings.region ||
    awsVariable(world, 'REGION') ||
    awsVariable(world, 'DEFAULT_REGION') ||
    (endpoint !== '' || isAwsRegion(inFiles) ? inFiles : '') ||
    USUAL_REGION;
  if (!isRegion(region)) throw new Error(`${JSON.stringify(region)} is not a region`);
  if (endpoint !== '' && !isS3Endpoint(endpoint)) {
    throw new Error('its endpoint must be https://HOST or http://HOST, with a port if needed');
  }
  const given = settings.addressingStyle || files.setting('s3', 'addressing_style') || 'auto';
  const style = ADDRESSING_STYLES.find((one) => one === given.toLowerCase());
  if (style === undefined) throw new Error(`addressing_style must be auto, path or virtual`);
  if (style === 'virtual' && isIpEndpoint(endpoint)) {
    throw new Error('addressing_style "virtual" needs a host name in the endpoint, not an address');
  }
  const caFile =
    settings.caFile || awsVariable(world, 'CA_BUNDLE') || files.setting('s3', 'ca_bundle');
  const caPem = caFile
    ? [await fileText(world.disk, expandHome(world, caFile))]
    : await readSystemRoots(world.disk);
  const regionIs = settings.region === '' ? 'assumed' : 'set';
  const credentials = () => credentialsOf({ world, settings, files, region, caPem });
  const address = { name, endpoint, style, region, regionIs } as const;
  return Bucket.open(world, { address, credentials, caPem }, prefix);
}
