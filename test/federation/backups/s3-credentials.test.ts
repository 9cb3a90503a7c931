/**
 * Goal: credentials are found as AWS's programs find them, and a role only if a setting asks for it.
 * Every service is a stand-in on the loopback address of a simulated host.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { containerUrl, metadataUrl } from '../../../src/federation/backups/s3-credentials.ts';
import { readSections } from '../../../src/wire/s3/profiles.ts';
import {
  type Rule,
  refusal,
  type Seen,
  STAND_IN,
  s3Scene,
} from '../../support/federation/s3-store.ts';

const key = (id: string): string => `aws_access_key_id = ${id}\naws_secret_access_key = s\n`;
const signer = (request: Seen | undefined) =>
  /Credential=(.*?)\/\d+\/(.*)\/aws4/.exec(request?.headers['authorization'] ?? '')?.slice(1);

describe('shared files', () => {
  it.each([
    `[default]\n${key('RIGHT')}[reports] # for the dashboard\n${key('other')}`,
    `[default];mine\n${key('RIGHT')}[reports]; see [default]\n${key('other')}`,
    `[ default ]\nAWS_ACCESS_KEY_ID: RIGHT\naws_secret_access_key:s\n`,
    `[default]\n  ${key('"RIGHT" # since May')}# ${key('other')}`,
    `[default]\n${key('RIGHT ; since May')}s3 =\n  aws_access_key_id = other\n`,
    `[default]\naws_session_token =\n  ${key('RIGHT')}`,
    key('RIGHT'),
  ])('%j has the default key', async (text) => {
    const { open, write, seen } = await s3Scene();
    await write('/home/.aws/credentials', text);
    await open({}, {}).list();
    expect(signer(seen[0])?.[0]).toBe('RIGHT');
  });

  it('keeps every value with its section, whatever surrounds it', async () => {
    const space = fc.constantFrom('', ' ', '\t');
    const comment = fc.constantFrom('', ' # [x] y=z', '\t;');
    const value = fc.stringMatching(/^[\w/+=#;:%-]{1,12}$/);
    const section = fc.tuple(space, comment, fc.constantFrom('=', ':'), value);
    const ending = fc.constantFrom('\n', '\r\n', '\n\n');
    await fc.assert(
      fc.property(fc.array(section), ending, (sections, end) => {
        const lines = sections.flatMap(([gap, note, separator, text], at) => [
          `${gap}[${gap}p${at}]${note}`,
          `Key${gap}${separator}${gap}${text}${note}`,
        ]);
        const read = readSections(lines.join(end), 'file');
        expect(sections.map((_, at) => read.get(`p${at}`)?.get('key'))).toEqual(
          sections.map((one) => one[3]),
        );
      }),
    );
  });

  it.each([
    [`[default]\n${key('a')}[reports\n${key('b')}`, 'line 4: write a heading as [NAME]'],
    [
      `[reports]\n${key('b')}`,
      'has no aws_access_key_id and aws_secret_access_key under [default]',
    ],
    ['[default]\ncredential_process = /bin/keys', 'has credential_process, which is not followed'],
    ['[default]\nrole_arn = r\ncredential_source = Ec2InstanceMetadata', 'set backup.s3.role'],
    ['[default]\nrole_arn = r\nsource_profile = default', 'leads back to [default]'],
  ])('%j is refused', async (text, message) => {
    const { open, write, dialed } = await s3Scene();
    await write('/keys', text);
    await expect(open({ credentialsFile: '/keys' }, {}).list()).rejects.toThrow(message);
    expect(dialed).toEqual([]);
  });

  it.each([
    'endpoint_url = http://store.test:9000\ns3 =\n  addressing_style = virtual',
    'services = local\ns3 =\n  addressing_style = virtual\n[services local]\ns3 =\n  endpoint_url = http://store.test:9000',
  ])('a profile takes its store from the config file: %j', async (lines) => {
    const { open, write, seen } = await s3Scene();
    await write('/home/.aws/credentials', `[my backups]\n${key('RIGHT')}`);
    await write('/home/.aws/config', `[profile "my backups"]\nregion = eu-north-1\n${lines}\n`);
    await open({ endpoint: '', profile: 'my backups' }).list();
    expect(signer(seen[0])).toEqual(['RIGHT', 'eu-north-1/s3']);
    expect(seen[0]?.url.host).toBe('copies.store.test:9000');
  });

  it('variables name other files, and a key in the variables comes before them', async () => {
    const { open, write, seen } = await s3Scene();
    await write('/keys', `[ops]\n${key('IN-FILE')}`);
    await write('/config', '[profile ops]\nregion = eu-north-1\n');
    const files = {
      AWS_SHARED_CREDENTIALS_FILE: '/keys',
      AWS_CONFIG_FILE: '/config',
      AWS_PROFILE: 'ops',
    };
    const temporary = {
      AWS_ACCESS_KEY_ID: 'SET',
      AWS_SECRET_ACCESS_KEY: 's',
      AWS_SESSION_TOKEN: 't',
    };
    await open({}, { awsVariables: files }).list();
    await open({}, { awsVariables: { ...files, ...temporary } }).list();
    expect(
      seen.map((one) => [...(signer(one) ?? []), one.headers['x-amz-security-token']]),
    ).toEqual([
      ['IN-FILE', 'eu-north-1/s3', undefined],
      ['SET', 'eu-north-1/s3', 't'],
    ]);
  });

  it('a key does not get the session token of another key', async () => {
    const { open, write, seen } = await s3Scene();
    await write('/home/.aws/credentials', `[default]\n${key('RIGHT')}`);
    await write('/home/.aws/config', `[default]\n${key('other')}aws_session_token = t\n`);
    await open({}, {}).list();
    expect(signer(seen[0])?.[0]).toBe('RIGHT');
    expect(seen[0]?.headers).not.toHaveProperty('x-amz-security-token');
  });

  it('a key from elsewhere is not led astray by the files of the home directory', async () => {
    const { open, write, seen } = await s3Scene();
    await write('/home/.aws/credentials', `[default]\n${key('other')}`);
    await write('/home/.aws/config', '[default]\ns3 =\n  addressing_style = virtual\n');
    await open({ endpoint: 'http://store.test:9000' }).list();
    expect([signer(seen[0])?.[0], seen[0]?.url.host]).toEqual(['WRITER', 'store.test:9000']);
  });
});

describe('roles', () => {
  const ISSUED = { AccessKeyId: 'ROLE', SecretAccessKey: 's', Expiration: '2027-01-01T00:03:00Z' };
  const JSON_REPLY = { status: 200, body: JSON.stringify({ ...ISSUED, Token: 'session' }) };
  const VARIABLES = {
    AWS_ENDPOINT_URL_STS: STAND_IN,
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/backups',
    AWS_ROLE_SESSION_NAME: 'nightly',
    AWS_WEB_IDENTITY_TOKEN_FILE: '/token',
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${STAND_IN}/v1/credentials`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: '/token',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: STAND_IN,
  };
  const ROLES = '/latest/meta-data/iam/security-credentials/';

  const services: Rule = ({ method, url: { pathname }, headers, body }) => {
    const denied = refusal(403, 'AccessDenied');
    if (method === 'POST') {
      const form = new URLSearchParams(body.toString());
      const isPod =
        form.get('WebIdentityToken') === 'a+b' && form.get('RoleSessionName') === 'nightly';
      const isProven = isPod || form.get('ExternalId') === 'x';
      const fields = Object.entries({ ...ISSUED, SessionToken: 'session' });
      const xml = fields.map(([name, value]) => `<${name}>${value}</${name}>`).join('');
      return isProven && form.has('RoleArn') ? { status: 200, body: xml } : denied;
    }
    if (pathname === '/v1/credentials') {
      return headers['authorization'] === 'a+b' ? JSON_REPLY : denied;
    }
    if (!pathname.startsWith('/latest/')) return undefined;
    if (method === 'PUT' && headers['x-aws-ec2-metadata-token-ttl-seconds']) {
      return { status: 200, body: 'imds' };
    }
    if (headers['x-aws-ec2-metadata-token'] !== 'imds') return { status: 401 };
    return pathname === `${ROLES}backups` ? JSON_REPLY : { status: 200, body: 'backups\n' };
  };

  it.each(['web-identity', 'container', 'instance'])(
    '%s signs the requests, and is asked again before it expires',
    async (role) => {
      const { open, write, seen, simulation } = await s3Scene(services);
      await write('/token', 'a+b\n');
      const { list } = open({ role }, { awsVariables: VARIABLES });
      await list();
      expect(signer(seen.at(-1))?.[0]).toBe('ROLE');
      expect(seen.at(-1)?.headers['x-amz-security-token']).toBe('session');
      const requests = seen.length;
      await list();
      expect(seen).toHaveLength(requests + 1);
      await simulation.run(150_000);
      await list();
      expect(seen).toHaveLength(2 * requests + 1);
    },
  );

  it('none is asked without the setting, which the message names', async () => {
    const { open, dialed } = await s3Scene(services);
    await expect(open({}, { awsVariables: VARIABLES }).list()).rejects.toThrow(
      'set backup.s3.role to "web-identity"',
    );
    expect(dialed).toEqual([]);
  });

  it('the metadata service is not asked through a proxy', async () => {
    const { open, dialed } = await s3Scene(services);
    const awsVariables = { AWS_EC2_METADATA_SERVICE_ENDPOINT: 'http://store.test:9000' };
    const proxies = { http: '127.0.0.1:3128', https: '', except: '' };
    await open({ role: 'instance' }, { awsVariables, proxies }).list();
    expect(dialed).not.toContain('127.0.0.1:3128');
  });

  it('a refusal names the role', async () => {
    const { open, write } = await s3Scene(services);
    await write('/token', 'expired');
    await expect(open({ role: 'container' }, { awsVariables: VARIABLES }).list()).rejects.toThrow(
      'the role of the container gave no credentials: GET was answered with 403',
    );
  });

  it('a profile assumes its role with the key of its source', async () => {
    const { open, write, seen } = await s3Scene(services);
    const profile = '[default]\nrole_arn = r\nsource_profile = base\nexternal_id = x\n';
    await write('/keys', `${profile}[base]\n${key('BASE')}`);
    await open({ credentialsFile: '/keys' }, { awsVariables: VARIABLES }).list();
    expect(seen.map(signer)).toEqual([
      ['BASE', 'us-east-1/sts'],
      ['ROLE', 'us-east-1/s3'],
    ]);
  });

  it('variables that forbid a service, or would expose its token, are refused', () => {
    const only = (set: string, value: string) => (name: string) => (name === set ? value : '');
    expect(() => metadataUrl(only('EC2_METADATA_DISABLED', 'True'))).toThrow('DISABLED is set');
    const plain = only('CONTAINER_CREDENTIALS_FULL_URI', 'http://store.test/');
    expect(() => containerUrl(plain)).toThrow('needs https');
  });
});
