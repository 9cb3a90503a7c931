import { expect, test } from 'vitest';
import { readGoUrl } from '../../../src/wire/http/go-url.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { pick } from '../../support/choices.ts';

const sent = (text: string, base?: string): string => {
  const { host, pathname, search } = readGoUrl(text, base ? readGoUrl(base) : undefined);
  return `${host} ${pathname}${search}`;
};

test.each([
  ['http://web', 'web /'],
  ['HTTP://Web:80/a/../b/./%2e%2e//c#part', 'Web:80 /a/../b/./%2e%2e//c'],
  ['http://web.1:8080/a\\b c/é', 'web.1:8080 /a%5Cb%20c/%C3%A9'],
  [`http://web?q='a'&f={"b":<1>}`, `web /?q='a'&f={"b":<1>}`],
  ['http://web/?', 'web /?'],
  ['http://[fe80::1%25eth0]:81/', '[fe80::1]:81 /'],
  ['http://user:p@ss@bücher.example/', 'xn--bcher-kva.example /'],
])('%s is sent as Go sends it', (text, expected) => {
  expect(sent(text)).toBe(expected);
});

test('the host to dial has its zone, and is this one if there is none', () => {
  expect(readGoUrl('http://[fe80::1%25enP1]/').hostname).toBe('[fe80::1%enP1]');
  expect(readGoUrl('http://:8080/')).toMatchObject({ hostname: '127.0.0.1', port: '8080' });
  expect(readGoUrl('http://a:b:c@web')).toMatchObject({ username: 'a', password: 'b:c' });
});

test.each([
  ['web:8080/health', 'unsupported protocol scheme "web"'],
  ['/health', 'unsupported protocol scheme ""'],
  ['http:///health', 'no Host'],
  ['http://web:http/', 'invalid host or port'],
  ['http://web:65536/', 'invalid host or port'],
  ['http://a\r\nb/', 'invalid host or port'],
])('%j is refused', (text, error) => {
  expect(() => readGoUrl(text)).toThrow(error);
});

test('a redirect leads where it leads a browser, and no target can break the request line', () => {
  const { random } = createSimulation({ seed: 1 });
  const base = 'http://web:81/a/b?old';
  const textOf = (pieces: readonly string[]) =>
    Array.from({ length: 5 }, () => pick(random, pieces)).join('');
  for (let round = 0; round < 100; round++) {
    const start = pick(random, ['', '/', '//other/', 'http://other:82/']);
    const location = start + textOf(['', '', 'c/', '../', './', 'd', '?q', '#f']);
    const { host, pathname, search } = new URL(location, base);
    expect(sent(location, base), location).toBe(`${host} ${pathname}${search}`);
    expect(sent(`/x${textOf(['\r', '\n', ' ', '?', 'é', '\0', 'a'])}`, base)).toMatch(
      /^web:81 [!-~]+$/,
    );
  }
});
