/**
 * Goal: the settings for S3 are found in the order that the manual states, and the answers of a bucket
 * are told apart. Every service is a stand-in on a simulated host; other addresses are only parsed.
 */

import { describe, expect, test } from 'vitest';
import {
  containerUrl,
  credentialsOf,
  metadataUrl,
} from '../../../src/federation/backups/s3-credentials.ts';
import {
  endpointOf,
  expandHome,
  keySource,
  readAwsFiles,
} from '../../../src/federation/backups/s3-files.ts';
import type { S3Settings } from '../../../src/federation/backups/s3-settings.ts';
import type { World } from '../../../src/world/world.ts';
import {
  digest,
  NO_S3_SETTINGS,
  type Rule,
  refusal,
  STAND_IN,
  s3Scene,
} from '../../support/federation/s3-store.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { errorOf, hostInMemory, MIB, NOW, SECOND } from './builders.ts';

type Texts = Readonly<Record<string, string>>;

interface Given {
  readonly settings?: Partial<S3Settings>;
  /** Without `AWS_`. */
  readonly variables?: Texts;
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
}

const [KEYS, CONFIG] = ['/home/.aws/credentials', '/home/.aws/config'];
const key = (id: string) => `aws_access_key_id = ${id}\naws_secret_access_key = s\n`;
const KEY = { ACCESS_KEY_ID: 'VARIABLE', SECRET_ACCESS_KEY: 's' };
const prefixed = (variables: Texts) =>
  Object.fromEntries(Object.entries(variables).map(([name, value]) => [`AWS_${name}`, value]));

/** On a host without a network. */
async function searchOf({ settings: given, variables = {}, files: texts = {} }: Given) {
  const host = hostInMemory();
  for (const [path, text] of Object.entries(texts)) await host.write(path, text);
  const world: World = { ...host.world, homeDirectory: '/home', awsVariables: prefixed(variables) };
  const settings = { ...NO_S3_SETTINGS, ...given };
  const files = await readAwsFiles(world, settings);
  return { world, settings, files, region: 'here', caPem: [] };
}

const credentials = (given: Given) => searchOf(given).then(credentialsOf);

describe('the key', () => {
  const files = {
    [KEYS]: `[default]\n${key('HOME')}[a]\n${key('A')}[b]\n${key('B')}`,
    '/home/own': key('OWN'),
    '/shared': key('SHARED'),
  };

  test.each<[string, Partial<S3Settings>, Texts]>([
    ['SET', { accessKeyId: 'SET', secretAccessKey: 's', credentialsFile: '/gone' }, KEY],
    ['OWN', { credentialsFile: '~/own' }, { ...KEY, SHARED_CREDENTIALS_FILE: '/shared' }],
    ['A', { profile: 'a' }, { ...KEY, PROFILE: 'b' }],
    ['VARIABLE', {}, { ACCESS_KEY_ID: ' VARIABLE\n', SECRET_ACCESS_KEY: 's', PROFILE: 'b' }],
    ['SHARED', {}, { SHARED_CREDENTIALS_FILE: '/shared' }],
    ['A', {}, { PROFILE: 'a', DEFAULT_PROFILE: 'b' }],
    ['B', {}, { DEFAULT_PROFILE: 'b' }],
    ['HOME', {}, {}],
  ])('is %s with the settings %j and the variables %j', async (keyId, settings, variables) => {
    const found = await credentials({ settings, variables, files });
    expect(found).toEqual({ keyId, secret: 's', sessionToken: '' });
  });

  test.each(['SESSION_TOKEN', 'SECURITY_TOKEN'])('takes its token from AWS_%s', async (name) => {
    expect((await credentials({ variables: { ...KEY, [name]: 't' } })).sessionToken).toBe('t');
  });

  test.each(['role_arn = r', 'source_profile = b', 'sso_session = s'])(
    'of a profile counts beside %s',
    async (line) => {
      expect((await credentials({ files: { [KEYS]: key('OWN') + line } })).keyId).toBe('OWN');
    },
  );

  const offer = (role: string) =>
    `it has no credentials: to use the role that the environment offers, set backup.s3.role to "${role}"`;
  const NO_KEY = 'has no aws_access_key_id and aws_secret_access_key under [default]';

  test.each<[Given, string]>([
    [
      {},
      'it has no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, backup.s3.credentials_file, or backup.s3.role',
    ],
    [{ variables: { WEB_IDENTITY_TOKEN_FILE: '/t' } }, offer('web-identity')],
    [{ variables: { CONTAINER_CREDENTIALS_FULL_URI: STAND_IN } }, offer('container')],
    [{ variables: { CONTAINER_CREDENTIALS_RELATIVE_URI: '/c' } }, offer('container')],
    [
      { variables: { ACCESS_KEY_ID: 'A' } },
      'AWS_ACCESS_KEY_ID is set without AWS_SECRET_ACCESS_KEY',
    ],
    [{ settings: { credentialsFile: '/gone' } }, 'open /gone: no such file or directory'],
    [
      { files: { [KEYS]: Buffer.of(10, 200, 10) } },
      `${KEYS} is neither UTF-8 nor UTF-16, at line 2`,
    ],
    [{ files: { [KEYS]: '', [CONFIG]: '' } }, `${KEYS} or ${CONFIG} ${NO_KEY}`],
    [{ files: { [KEYS]: 'aws_secret_access_key = s\nrole_arn = r' } }, `${KEYS} ${NO_KEY}`],
    [{ files: { [KEYS]: 'source_profile = b' } }, `${KEYS} ${NO_KEY}`],
    [
      { files: { [KEYS]: '[default]\nrole_arn = r\nsource_profile = default' } },
      `source_profile in ${KEYS} leads back to [default]`,
    ],
    [{ settings: { role: 'any' } }, 'backup.s3.role cannot be "any"'],
  ])('is refused with %j', async (given, text) => {
    expect(await errorOf(credentials(given))).toBe(text);
  });

  test.each([
    ['web_identity_token_file', 'set backup.s3.role to "web-identity"'],
    ['credential_source', 'set backup.s3.role, or give the profile a source_profile'],
    [
      'credential_process',
      'let that program write a credentials file, which is read for each backup',
    ],
    ['sso_session', 'a server needs a key or a role'],
    ['sso_start_url', 'a server needs a key or a role'],
    ['mfa_serial', 'a server needs a role without a second factor'],
  ])('is not fetched by %s', async (setting, remedy) => {
    expect(await errorOf(credentials({ files: { [KEYS]: `${setting} = x` } }))).toBe(
      `[default] in ${KEYS} has ${setting}, which is not followed: ${remedy}`,
    );
  });
});

describe('the files of AWS', () => {
  const profile = 'region = far\nca_bundle = /ca\n';
  const config = `[default]\n${profile}[profile a]\n${profile}`;

  test.each<[Given, string]>([
    [{}, '/ca'],
    [{ variables: KEY }, ''],
    [{ settings: { role: 'container' } }, ''],
    [{ variables: { SHARED_CREDENTIALS_FILE: '/keys' } }, ''],
    [{ variables: { ...KEY, PROFILE: 'a' } }, '/ca'],
    [{ variables: { ...KEY, CONFIG_FILE: '~/.aws/config' } }, '/ca'],
  ])('give only a region unless something refers to them: %j', async (given, bundle) => {
    const { files } = await searchOf({ ...given, files: { [CONFIG]: config, '/keys': '' } });
    expect(['region', 'ca_bundle'].map((one) => files.setting('s3', one))).toEqual(['far', bundle]);
  });

  test.each<[Given, boolean]>([
    [{}, true],
    [{ variables: KEY }, false],
    [{ variables: { ...KEY, CONFIG_FILE: CONFIG } }, true],
    [{ variables: { ...KEY, CONFIG_FILE: '/gone' } }, false],
    [{ settings: { role: 'container', profile: 'a' } }, true],
  ])('may be malformed unless they are needed: %j', async (given, isRefused) => {
    expect(await errorOf(searchOf({ ...given, files: { [CONFIG]: '[' } }))).toBe(
      isRefused ? `${CONFIG}, line 1: write a heading as [NAME]` : 'no error',
    );
  });

  test('have a setting for one service before that for all', async () => {
    const text = `[default]\nservices = x\na = all\nb = all\nc = all\ns3 =\n a = own\n b = own\n[services x]\ns3 =\n a = listed`;
    const { files } = await searchOf({ files: { [CONFIG]: text } });
    const values = ['a', 'b', 'c', 'd'].map((name) => files.setting('s3', name));
    expect([...values, files.setting('sts', 'a')]).toEqual(['listed', 'own', 'all', '', 'all']);
  });

  test.each<[Texts, string, string]>([
    [{ ENDPOINT_URL_S3: 'own', ENDPOINT_URL: 'all' }, '', 'own'],
    [{ ENDPOINT_URL_STS: 'other', ENDPOINT_URL: 'all' }, '', 'all'],
    [{}, '', 'file'],
    [{ ENDPOINT_URL: 'all', IGNORE_CONFIGURED_ENDPOINT_URLS: 'True' }, '', ''],
    [{}, 'ignore_configured_endpoint_urls = true', ''],
  ])('and the variables %j with the line %j give the endpoint %j', async (variables, line, url) => {
    const texts = { [CONFIG]: `[default]\nendpoint_url = file\n${line}` };
    const { world, files } = await searchOf({ variables, files: texts });
    expect(endpointOf(world, files, 's3')).toBe(url);
  });

  test('need neither a home directory nor variables', () => {
    const { world } = hostInMemory();
    expect([expandHome(world, '~/a'), keySource(world, NO_S3_SETTINGS)]).toEqual(['~/a', 'files']);
    expect(expandHome({ ...world, homeDirectory: '/home' }, '~b/a')).toBe('~b/a');
  });
});

describe('the address of the service of a role', () => {
  const of = (variables: Texts) => (name: string) => variables[name] ?? '';
  const full = (url: string) => of({ CONTAINER_CREDENTIALS_FULL_URI: url });

  test.each([
    'http://127.0.0.12/a',
    'http://localhost/a',
    'http://[::1]/a',
    'https://store.test/a',
  ])('may be %s for a container', (url) => expect(containerUrl(full(url)).href).toBe(url));

  test.each(['/v2/a', 'v2/a'])('may be the path %s, which comes before a URL', (path) => {
    const variables = {
      CONTAINER_CREDENTIALS_RELATIVE_URI: path,
      CONTAINER_CREDENTIALS_FULL_URI: STAND_IN,
    };
    expect(containerUrl(of(variables)).pathname).toBe('/v2/a');
  });

  test.each(['store.test', '127.0.0.1.test', 'a127.test'])(
    'is not %s without TLS',
    async (host) => {
      expect(await errorOf(() => containerUrl(full(`http://${host}/`)))).toBe(
        `AWS_CONTAINER_CREDENTIALS_FULL_URI needs https for the host ${host}`,
      );
    },
  );

  test.each(['', 'xhttp://localhost/', 'http://'])('is not %j', async (url) => {
    expect(await errorOf(() => containerUrl(full(url)))).toBe(
      'AWS_CONTAINER_CREDENTIALS_FULL_URI must be a URL, or AWS_CONTAINER_CREDENTIALS_RELATIVE_URI a path',
    );
  });

  test('of an instance is the one that a variable names, unless another forbids it', async () => {
    const named = { EC2_METADATA_SERVICE_ENDPOINT: STAND_IN };
    expect(metadataUrl(of(named)).origin).toBe(STAND_IN);
    expect(await errorOf(() => metadataUrl(of({ ...named, EC2_METADATA_DISABLED: 'TRUE' })))).toBe(
      'AWS_EC2_METADATA_DISABLED is set',
    );
    expect(await errorOf(() => metadataUrl(of({ EC2_METADATA_SERVICE_ENDPOINT: 'here' })))).toBe(
      'AWS_EC2_METADATA_SERVICE_ENDPOINT must be http://HOST, with a port if needed',
    );
  });
});

const SERVICES = {
  ENDPOINT_URL_STS: STAND_IN,
  CONTAINER_CREDENTIALS_FULL_URI: `${STAND_IN}/role`,
  EC2_METADATA_SERVICE_ENDPOINT: STAND_IN,
};

async function bucket({ settings = {}, variables = KEY, files = {} }: Given, rule?: Rule) {
  const scene = await s3Scene(rule);
  for (const [path, text] of Object.entries(files)) await scene.write(path, `${text}`);
  const awsVariables = prefixed({ ...SERVICES, ...variables });
  return { ...scene, ...scene.open(settings, { awsVariables }) };
}

describe('a role', () => {
  const issuing =
    (Expiration = ''): Rule =>
    ({ method, url }) => {
      const fields = { AccessKeyId: 'ROLE', SecretAccessKey: 's', Expiration };
      if (url.pathname === '/role') return { status: 200, body: JSON.stringify(fields) };
      const xml = Object.entries(fields).map(([name, value]) => `<${name}>${value}</${name}>`);
      return method === 'POST' ? { status: 200, body: xml.join('') } : undefined;
    };
  const formOf = (request: { readonly body: Buffer } | undefined) =>
    Object.fromEntries(new URLSearchParams(`${request?.body}`));

  test.each([
    ['for five minutes', '2027-01-02T00:00:00Z', 300],
    ['until a minute before they expire', '2027-01-01T00:03:00Z', 120],
  ])('gives credentials that are used %s', async (_, expiration, seconds) => {
    const settings = { role: 'container' };
    const { list, seen, simulation } = await bucket({ settings }, issuing(expiration));
    const asked: number[] = [];
    for (const waitMs of [0, seconds - 2, 4, 1].map((one) => one * SECOND)) {
      await simulation.run(waitMs);
      await list();
      asked.push(seen.filter(({ url }) => url.pathname === '/role').length);
    }
    expect(asked.slice(0, 3)).toEqual([1, 1, 2]);
    if (seconds === 300) expect(asked[3]).toBe(2);
  });

  test('of a container is asked with the token of a variable', async () => {
    const variables = { CONTAINER_AUTHORIZATION_TOKEN: 'pod' };
    const { list, seen } = await bucket({ settings: { role: 'container' }, variables }, issuing());
    await list();
    expect(seen[0]?.headers['authorization']).toBe('pod');
  });

  test('of a web identity may be described in a profile', async () => {
    const profile = '[profile a]\nrole_arn = r\nweb_identity_token_file = ~/token';
    const files = { [CONFIG]: profile, '/home/token': 'proof\n' };
    const settings = { role: 'web-identity', profile: 'a' };
    const { list, seen } = await bucket({ settings, files }, issuing());
    await list();
    const form = { RoleArn: 'r', WebIdentityToken: 'proof', RoleSessionName: 'mobius-backup' };
    expect(formOf(seen[0])).toMatchObject(form);
  });

  test('of a profile is assumed with the key of its source, which may be itself', async () => {
    const text = `[default]\n${key('OWN')}role_arn = r\nsource_profile = default\nrole_session_name = n`;
    const { list, seen } = await bucket({ variables: {}, files: { [KEYS]: text } }, issuing());
    await list();
    const form = {
      Action: 'AssumeRole',
      Version: '2011-06-15',
      RoleArn: 'r',
      RoleSessionName: 'n',
    };
    expect(formOf(seen[0])).toEqual(form);
    expect(seen[0]?.headers['authorization']).toContain('Credential=OWN/');
  });

  const BOTH = 'AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN must be set';

  test.each<[string, Texts, string, string]>([
    ['web-identity', { ROLE_ARN: 'r' }, 'web identity', BOTH],
    ['web-identity', { WEB_IDENTITY_TOKEN_FILE: '/t' }, 'web identity', BOTH],
    [
      'web-identity',
      { ROLE_ARN: 'r', WEB_IDENTITY_TOKEN_FILE: '/t', ENDPOINT_URL_STS: `${STAND_IN}/path` },
      'web identity',
      'the endpoint of STS must be https://HOST',
    ],
    ['instance', { EC2_METADATA_DISABLED: 'true' }, 'instance', 'AWS_EC2_METADATA_DISABLED is set'],
  ])('%s with %j fails, and is named', async (role, variables, name, cause) => {
    const { list, dialed } = await bucket({ settings: { role }, variables, files: { '/t': 't' } });
    const message = `the role of the ${name} gave no credentials: ${cause}`;
    await expect(list()).rejects.toMatchObject({ message, cause: { message: cause } });
    expect(dialed).toEqual([]);
  });
});

describe('a bucket', () => {
  const files = { [CONFIG]: '[default]\nregion = in-file' };
  const both = { ...KEY, REGION: 'first', DEFAULT_REGION: 'second' };

  test.each<[string, Given]>([
    ['set', { settings: { region: 'set' }, variables: both, files }],
    ['first', { variables: both, files }],
    ['second', { variables: { ...KEY, DEFAULT_REGION: 'second' }, files }],
    ['in-file', { files }],
    ['us-east-1', {}],
  ])('is in the region %s', async (region, given) => {
    const { list, seen } = await bucket(given);
    await list();
    expect(seen[0]?.headers['authorization']).toContain(`/${region}/s3/`);
  });

  const GONE = 'open /home/gone: no such file or directory';

  test.each<[Given, string]>([
    [{ settings: { url: 'copies' } }, 'its URL must be s3://BUCKET or s3://BUCKET/PREFIX'],
    [{ settings: { region: 'a/b' } }, '"a/b" is not a region'],
    [
      { settings: { endpoint: `${STAND_IN}/copies` } },
      'its endpoint must be https://HOST or http://HOST, with a port if needed',
    ],
    [{ settings: { addressingStyle: 'dns' } }, 'addressing_style must be auto, path or virtual'],
    [
      { settings: { addressingStyle: 'Virtual' } },
      'addressing_style "virtual" needs a host name in the endpoint, not an address',
    ],
    [{ settings: { caFile: '~/gone' }, variables: { ...KEY, CA_BUNDLE: '/other' } }, GONE],
    [{ variables: { ...KEY, CA_BUNDLE: '~/gone' } }, GONE],
    [{ variables: {}, files: { [KEYS]: `${key('A')}ca_bundle = ~/gone` } }, GONE],
  ])('is not dialed with %j', async (given, text) => {
    const { list, dialed } = await bucket(given);
    expect([await errorOf(list()), dialed]).toEqual([text, []]);
  });

  test('stores, lists, reads and removes a backup below its prefix', async () => {
    const { put, list, remove, store, simulation, objects, seen } = await bucket({});
    const backup = { Name: 'b', Bytes: 3, Node: '' };
    expect(await put('b', Buffer.from('abc'))).toEqual({ ...backup, isVerifiedByStore: false });
    expect([await list(), [...objects.keys()]]).toEqual([[backup], ['m/b']]);
    expect(`${await simulation.settle(store.piece(backup, 1))}`).toBe('bc');
    expect(seen.at(-1)?.headers['range']).toBe(`bytes=1-${4 * MIB}`);
    await remove('b');
    expect(objects.size).toBe(0);
  });

  test('has verified an upload whose checksum it repeats', async () => {
    const { put } = await bucket({}, ({ body }) => ({
      status: 200,
      headers: { 'x-amz-checksum-sha256': digest('sha256', body, 'base64') },
    }));
    expect((await put('b', Buffer.from('abc'))).isVerifiedByStore).toBe(true);
  });

  test.each([
    [403, 'AccessDenied', '', true],
    [400, 'InvalidRequest', 'Object is WORM protected', true],
    [400, 'InvalidRequest', 'the object is locked', true],
    [400, 'InvalidRequest', 'the account is blocked', false],
    [501, 'NotImplemented', 'retention', false],
  ])('that answers %i %s %j denies a request: %s', async (status, code, text, isDenial) => {
    const answer = refusal(status, code, `<Message>${text}</Message>`);
    const { remove, list, read } = await bucket({}, () => answer);
    for (const call of [() => remove('b'), list, () => read('b', 1)]) {
      const error = await call().catch((cause) => cause);
      expect(error.message).toContain(code);
      expect(error.name === 'StoreDenial' && error.cause.status === status).toBe(isDenial);
    }
  });

  test('has lost an object that it does not find', async () => {
    const { read } = await bucket({});
    const loss = { name: 'StoreLoss', cause: { code: 'NoSuchKey' } };
    await expect(read('b', 1)).rejects.toMatchObject(loss);
  });
});

describe('a profile', () => {
  const profile = (text: string) => ({ [CONFIG]: `[profile a]\n${text}`, '/t': 'proof' });
  const refused: Rule = () => refusal(403, 'AccessDenied');

  test('may have the region and the certificates for S3 alone', async () => {
    const settings = { profile: 'a' };
    const regional = await bucket({ settings, files: profile(`${key('A')}s3 =\n region = own`) });
    await regional.list();
    expect(regional.seen[0]?.headers['authorization']).toContain('/own/s3/');
    const { list } = await bucket({ settings, files: profile('s3 =\n ca_bundle = /gone') });
    await expect(list()).rejects.toMatchObject({
      message: 'open /gone: no such file or directory',
      cause: { code: 'ENOENT' },
    });
  });

  test('may have the role of a web identity for STS alone', async () => {
    const files = profile('web_identity_token_file = /t\nsts =\n role_arn = own');
    const settings = { role: 'web-identity', profile: 'a' };
    const { list, seen } = await bucket({ settings, files }, refused);
    await errorOf(list());
    expect(`${seen[0]?.body}`).toContain('RoleArn=own');
  });

  test('may forbid the role of the instance', async () => {
    const files = profile('sts =\n ec2_metadata_disabled = true');
    const { list, dialed } = await bucket({ settings: { role: 'instance', profile: 'a' }, files });
    expect(await errorOf(list())).toContain('AWS_EC2_METADATA_DISABLED is set');
    expect(dialed).toEqual([]);
  });

  test('without a session name assumes its role as mobius-backup', async () => {
    const files = profile(`${key('A')}role_arn = r\nsource_profile = a`);
    const { list, seen } = await bucket({ settings: { profile: 'a' }, files }, refused);
    await errorOf(list());
    expect(`${seen[0]?.body}`).toContain('RoleSessionName=mobius-backup');
  });
});

test('the credentials of a role are not used again at the moment when their time ends', async () => {
  const fields = { AccessKeyId: 'R', SecretAccessKey: 's', Expiration: '2028-01-01T00:00:00Z' };
  const { open, seen } = await s3Scene(({ url }) =>
    url.pathname === '/role' ? { status: 200, body: JSON.stringify(fields) } : undefined,
  );
  const clock = new ManualClock(NOW);
  const { list } = open({ role: 'container' }, { clock, awsVariables: prefixed(SERVICES) });
  await list();
  await clock.advance(300 * SECOND);
  await list();
  expect(seen.filter(({ url }) => url.pathname === '/role')).toHaveLength(2);
});

test('a failure of the bucket itself is no denial, even if it speaks of retention', async () => {
  const answer = refusal(500, 'InternalError', '<Message>retention is unknown</Message>');
  const { remove } = await bucket({}, () => answer);
  await expect(remove('b')).rejects.toMatchObject({ status: 500 });
});

test('a restore reads the current version of an object that it has not listed', async () => {
  const { put, history, simulation } = await bucket({});
  const backup = await put('b', Buffer.from('abc'));
  expect(`${await simulation.settle(history.piece(backup, 0))}`).toBe('abc');
});

test('a name that only ends like a loopback address is no service of a container without TLS', async () => {
  const variable = (name: string) => (name.endsWith('FULL_URI') ? 'http://test.127../' : '');
  expect(await errorOf(() => containerUrl(variable))).toContain('needs https');
});
