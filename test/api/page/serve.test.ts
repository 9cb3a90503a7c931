import { gunzipSync } from 'node:zlib';
import { beforeAll, describe, expect, it } from 'vitest';
import { textAnswer } from '../../../src/api/http/message.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { serveRequest } from '../../../src/api/http/serve.ts';
import { type BuiltFiles, buildFiles } from '../../../src/api/page/build-files.mjs';
import { builtInPage, folderPage, type PageSource, withPage } from '../../../src/api/page/serve.ts';
import { createMemoryDisk } from '../../../src/world/memory-disk.ts';

const API = new RouteTable<null>(
  ['/', '/v1/status/leader'].map((path) => ({
    path,
    methods: ['GET'],
    handler: () => textAnswer(200, 'API'),
  })),
);

function server(source: PageSource, path = '/ui/') {
  const table = withPage(API, path, source);
  const { signal } = new AbortController();
  return async (target: string, headers: Record<string, string> = {}, method = 'GET') => {
    const noBody = (): never => expect.fail('the page reads no body');
    const raw = { method, target, headers, remoteAddress: '', signal, closing: signal };
    const request = { ...raw, contentLength: 0, body: noBody, chunks: noBody };
    const answer = await serveRequest(request, table, null, { aclDefaultPolicy: 'deny' });
    const bytes = Buffer.from(answer.body ?? '');
    return { ...answer, bytes, text: bytes.toString() };
  };
}

describe('the built-in page', () => {
  let files: BuiltFiles;
  beforeAll(async () => {
    files = await buildFiles();
  });
  const serve = (path: string) => {
    const settings = {
      path,
      datacenter: 'dc1',
      primary: 'dc1',
      inspector: '',
      acls: true,
      defaultPolicy: 'deny',
    } as const;
    const dashboards = { service: 'https://graphs.example/"><script>$&' };
    return server(
      builtInPage(() => files, { ...settings, domain: 'consul', dashboards }),
      path,
    );
  };

  it('answers each address of a view with one document, which has no inline script', async () => {
    const { text, headers } = await serve('/ui/')('/ui/dc1/kv/a.js/edit');
    expect(text.match(/<script.*/g)).toEqual([
      expect.stringMatching(/^<script type="module" src="assets\/main-\w+\.js"><\/script>$/),
    ]);
    expect(text).toContain('<base href="../../../">');
    expect(headers['Content-Security-Policy']).toMatch(
      /script-src 'self';.*frame-ancestors 'none'/,
    );
    expect(headers['Cache-Control']).toBe('no-cache');
  });

  it('sends files packed to clients that accept it', async () => {
    const target = `/ui/${files.first[0]}`;
    const packed = await serve('/ui/')(target, { 'accept-encoding': 'br, gzip' });
    const plain = await serve('/ui/')(target, { 'accept-encoding': 'gzip;q=0' });
    expect([packed, plain].map(({ headers }) => headers['Content-Encoding'])).toEqual([
      'gzip',
      undefined,
    ]);
    expect(gunzipSync(packed.bytes).toString()).toBe(plain.text);
    expect(plain.headers['Content-Type']).toMatch(/^text\/css/);
  });

  it('needs less than 60 kB before the script of a view', () => {
    const sizes = files.first.map((name) => Buffer.byteLength(files.packed[name] ?? '', 'base64'));
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(60_000);
  });

  it.each([
    ['/ui/', '/', 301, '/ui/'],
    ['/ui/', '/ui', 301, '/ui/'],
    ['/ui/', '/other', 404, undefined],
    ['/ui/', '/ui/assets/old.js', 404, undefined],
    ['/a/b/', '/', 301, '/a/b/'],
    ['/a/b/', '/a/b/services', 200, undefined],
    ['/a/b/', '/ui/', 404, undefined],
    ['/', '/', 200, undefined],
    ['/', '/v1/status/leader', 200, undefined],
    ['/', '/v1/wrong', 404, undefined],
  ])('at %s, answers %s with %i', async (path, target, status, location) => {
    const answer = await serve(path)(target);
    expect([answer.status, answer.headers['Location']]).toEqual([status, location]);
  });

  it.each(['/ui/', '/ui/services', '/ui/services/a%2Fb', '/ui/keys/a/b/', '/ui/nodes?q=a/b'])(
    'names its base so that %s also works below the path of a proxy',
    async (target) => {
      const [, base = ''] = /<base href="(.*?)">/.exec((await serve('/ui/')(target)).text) ?? [];
      expect(new URL(base, `http://proxy/consul${target}`).pathname).toBe('/consul/ui/');
    },
  );

  it.each(['/', '/ui'])('keeps a browser below the path of a proxy from %s', async (target) => {
    const { headers } = await serve('/ui/')(target, { accept: 'text/html,*/*' });
    const next = new URL(headers['Location'] ?? '', `http://proxy/consul${target}`);
    expect(next.pathname).toBe('/consul/ui/');
  });

  it('refuses writes', async () => {
    expect((await serve('/ui/')('/ui/', {}, 'PUT')).status).toBe(405);
  });
});

it('serves the files of ui_config.dir, and none beside that folder', async () => {
  const disk = createMemoryDisk();
  await disk.makeDirectory('/site');
  const files = { '/site/index.html': 'index', '/site/app.js': 'script', '/secret': 'secret' };
  for (const [path, text] of Object.entries(files))
    await disk.writeFileAtomic(path, Buffer.from(text));
  const ask = server(folderPage(disk, '/site'));
  const targets = ['/ui/', '/ui/app.js', '/ui/some/view', '/ui/%2e%2e%2fsecret', '/ui/%2fsecret'];
  const answers = await Promise.all(targets.map((target) => ask(target)));
  expect(answers.map(({ text }) => text)).toEqual(['index', 'script', 'index', '', 'index']);
  expect(answers[1]?.headers['Content-Type']).toMatch(/^text\/javascript/);
});
