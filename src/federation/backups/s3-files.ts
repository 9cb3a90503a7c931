/**
 * Reads the settings for S3 that AWS's own programs use: the `AWS_` variables, and the profiles in
 * `~/.aws/config` and `~/.aws/credentials`. They fill in what `backup.s3` leaves out.
 */

import { fileErrorText } from '../../base/errors/file.ts';
import { textOfFile } from '../../base/text/file.ts';
import type { S3World } from '../../wire/s3/exchange.ts';
import { type Profile, profileIn, readSections, type Sections } from '../../wire/s3/profiles.ts';
import type { Disk, World } from '../../world/world.ts';
import type { S3Settings } from './s3-settings.ts';

export type AwsWorld = S3World & Pick<World, 'awsVariables' | 'homeDirectory'>;

export interface AwsFiles {
  /** The profile that is selected. */
  readonly name: string;
  /** The files that were read, for messages. */
  readonly paths: readonly string[];
  profile(name: string): Profile | undefined;
  /** A setting of the selected profile for one service, or else for all; '' if there is none. */
  setting(service: 's3' | 'sts', key: string): string;
}

/** The value of `AWS_` and this name; '' if it is not set. */
export function awsVariable(world: AwsWorld, name: string): string {
  return world.awsVariables?.[`AWS_${name}`]?.trim() ?? '';
}

/**
 * Says where the S3 access key comes from if no role is set. A key in `backup.s3` wins, then a file
 * or profile named there, then the `AWS_` variables, and last AWS's default files.
 */
export function keySource(world: AwsWorld, settings: S3Settings) {
  if (settings.accessKeyId !== '') return 'settings';
  if (settings.credentialsFile !== '' || settings.profile !== '') return 'files';
  return awsVariable(world, 'ACCESS_KEY_ID') === '' ? 'files' : 'variables';
}

export async function readAwsFiles(world: AwsWorld, settings: S3Settings): Promise<AwsFiles> {
  const namedProfile = settings.profile || awsVariable(world, 'PROFILE');
  const name = namedProfile || awsVariable(world, 'DEFAULT_PROFILE') || 'default';
  const namedConfig = awsVariable(world, 'CONFIG_FILE');
  const hasKey = settings.role === '' && keySource(world, settings) === 'files';
  const namedKeys = settings.credentialsFile || awsVariable(world, 'SHARED_CREDENTIALS_FILE');
  const areNeeded = hasKey && namedKeys === '';
  // If nothing refers to ~/.aws/config, it may describe another store: only its region is tried.
  const areMeant = areNeeded || namedProfile !== '' || namedConfig !== '';
  const paths: string[] = [];
  const read = async (given: string, need: 'required' | 'if it exists' | 'if it is usable') => {
    const path = expandHome(world, given);
    try {
      if (need !== 'required' && !(await world.disk.exists(path))) return new Map();
      const sections: Sections = readSections(await fileText(world.disk, path), path);
      paths.push(path);
      return sections;
    } catch (error) {
      if (need === 'if it is usable') return new Map();
      throw error;
    }
  };
  const usual = areNeeded || settings.profile !== '' ? 'if it exists' : 'if it is usable';
  const none: Sections = new Map();
  const credentials = hasKey
    ? await read(namedKeys || '~/.aws/credentials', namedKeys ? 'required' : usual)
    : none;
  const config = await read(namedConfig || '~/.aws/config', namedConfig ? 'if it exists' : usual);
  const files = { credentials, config: areMeant ? config : none };
  const selected = profileIn(name, files);
  const services = config.get(`services ${selected?.get('services')}`);
  const anyRegion = profileIn(name, { credentials, config })?.get('region');
  return {
    name,
    paths,
    profile: (one) => profileIn(one, files),
    setting: (service, key) =>
      services?.get(`${service}.${key}`) ||
      selected?.get(`${service}.${key}`) ||
      (key === 'region' ? anyRegion : selected?.get(key)) ||
      '',
  };
}

/**
 * Expands a leading `~/` to the home directory. No shell does that for a path in a configuration
 * file or a systemd unit.
 */
export function expandHome({ homeDirectory }: AwsWorld, path: string): string {
  return homeDirectory && path.startsWith('~/') ? homeDirectory + path.slice(1) : path;
}

export async function fileText(disk: Disk, path: string): Promise<string> {
  const bytes = await disk.readFile(path).catch((cause: unknown) => {
    throw new Error(fileErrorText('open', path, cause), { cause });
  });
  const read = textOfFile(bytes);
  if (read.ok) return read.text;
  throw new Error(`${path} is neither UTF-8 nor UTF-16, at line ${read.line}`);
}

/** The endpoint of a service, from the variables or the profile; '' for that of AWS. */
export function endpointOf(world: AwsWorld, files: AwsFiles, service: 's3' | 'sts'): string {
  const ignores =
    awsVariable(world, 'IGNORE_CONFIGURED_ENDPOINT_URLS') ||
    files.setting(service, 'ignore_configured_endpoint_urls');
  if (ignores.toLowerCase() === 'true') return '';
  return (
    awsVariable(world, `ENDPOINT_URL_${service.toUpperCase()}`) ||
    awsVariable(world, 'ENDPOINT_URL') ||
    files.setting(service, 'endpoint_url')
  );
}
