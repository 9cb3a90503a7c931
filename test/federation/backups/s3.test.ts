/** Goal: requests to S3 are signed as AWS documents it, and go nowhere but to the configured store. */

import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { s3Store } from '../../../src/federation/backups/s3.ts';
import type { S3Settings } from '../../../src/federation/backups/s3-settings.ts';
import { signedHeaders } from '../../../src/wire/s3/signature.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { NO_S3_SETTINGS } from '../../support/federation/s3-store.ts';

const SETTINGS: S3Settings = {
  ...NO_S3_SETTINGS,
  url: 's3://bucket/a b/',
  endpoint: 'http://127.0.0.1:9000',
};
const VARIABLES = { AWS_ACCESS_KEY_ID: 'from-variable', AWS_SECRET_ACCESS_KEY: 'secret' };

/** A store that gives the answers in turn, and notes the heads of the requests. */
async function answering(...answers: readonly (readonly [head: string, body: string])[]) {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'host', addresses: ['127.0.0.1'] });
  const heads: string[] = [];
  const listening = world.network.listenTcp({ address: '127.0.0.1', port: 9000 }, (stream) =>
    stream.listen({
      data: (chunk) => {
        const [head, body] = answers[heads.push(Buffer.from(chunk).toString()) - 1] ?? ['', ''];
        stream.write(
          Buffer.from(`HTTP/1.1 ${head}\r\nContent-Length: ${body.length}\r\n\r\n${body}`),
        );
      },
    }),
  );
  await simulation.settle(listening);
  const list = (awsVariables: Record<string, string>, more: Partial<S3Settings> = {}) =>
    simulation.settle(s3Store({ ...world, awsVariables }, { ...SETTINGS, ...more }).list());
  const write = (path: string, bytes: Buffer) =>
    simulation.settle(world.disk.writeFileAtomic(path, bytes));
  return { heads, list, write };
}

const page = (key: string, more = '') =>
  [
    '200 OK',
    `<ListBucketResult>${more}<Contents><Key>a b/${key}</Key><Size>7</Size></Contents></ListBucketResult>`,
  ] as const;

it('signs the example of a GET in the documentation of S3', () => {
  const request = {
    method: 'GET',
    url: new URL('https://examplebucket.s3.amazonaws.com/test.txt'),
    headers: { range: 'bytes=0-9' },
    bodyHash: createHash('sha256').digest('hex'),
  };
  const secret = 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY';
  const credentials = { keyId: 'example', secret, sessionToken: '' };
  const headers = signedHeaders(request, credentials, 'us-east-1', Date.parse('2013-05-24'));
  expect(headers['authorization']).toContain(
    'Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41',
  );
});

it.each([
  ['STANDARD', undefined],
  ['GLACIER_IR', undefined],
  ['GLACIER', true],
  ['DEEP_ARCHIVE', true],
])('tells from the storage class %s whether a backup is archived', async (name, isArchived) => {
  const [head, body] = page('one');
  const { list } = await answering([
    head,
    body.replace('</Size>', `$&<StorageClass>${name}</StorageClass>`),
  ]);
  expect((await list(VARIABLES)).map((one) => one.isArchived)).toEqual([isArchived]);
});

it('reads all pages of a list', async () => {
  const more =
    '<IsTruncated>true</IsTruncated><NextContinuationToken>a&amp;b=</NextContinuationToken>';
  const { heads, list } = await answering(page('one', more), page('two'));
  expect((await list(VARIABLES)).map(({ Name }) => Name)).toEqual(['one', 'two']);
  expect(heads[1]).toMatch(/^GET \/bucket\/\?continuation-token=a%26b%3D&.*prefix=a%20b%2F HTTP/);
});

it('makes no request without credentials', async () => {
  const { heads, list } = await answering();
  await expect(list({})).rejects.toThrow('it has no credentials');
  expect(heads).toEqual([]);
});

it('takes a profile of a credentials file as Windows saves it, before the variables', async () => {
  const { heads, list, write } = await answering(page('one'));
  const profile = (name: string) =>
    `[${name}]\r\naws_access_key_id = of-${name}\r\naws_secret_access_key=s\r\naws_session_token=t-${name}\r\n`;
  await write('/keys', Buffer.from(`\ufeff${profile('backup')}${profile('default')}`, 'utf16le'));
  await list({ ...VARIABLES, AWS_PROFILE: 'backup' }, { credentialsFile: '/keys' });
  expect(heads[0]).toContain('Credential=of-backup/');
  expect(heads[0]).toContain('x-amz-security-token: t-backup\r\n');
});

it('follows no redirect, and repeats the reason of the store', async () => {
  const { heads, list } = await answering([
    '307 Temporary Redirect\r\nLocation: http://127.0.0.1:9000/elsewhere',
    '<Error><Code>TemporaryRedirect</Code><Message>Use the other endpoint</Message></Error>',
  ]);
  await expect(list(VARIABLES)).rejects.toThrow('TemporaryRedirect: Use the other endpoint');
  expect(heads).toHaveLength(1);
});
