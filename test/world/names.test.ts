/** Goal: a name that gets no answer delays no other, and a gateway outlasts a silent resolver. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { codeOf, systemError } from '../../src/world/errors.ts';
import {
  parseHosts,
  parseNameSources,
  parseResolvConf,
  searchedNames,
} from '../../src/world/name-files.ts';
import { type NameQuestion, Names } from '../../src/world/names.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

/** What the C library takes to give up. */
const GIVES_UP_MS = 10_000;
const KEEP = { ifResolverFails: 'last-addresses' } as const;

/** A name that is not in `system` is silent there, and one with no address is unknown. */
function host() {
  const clock = new ManualClock();
  const system = new Map<string, readonly string[]>();
  const direct = new Map<string, readonly string[]>();
  const asked: string[] = [];
  const names = new Names(clock, {
    threads: 2,
    servers: () => ['192.0.2.53'],
    direct: async (name) => direct.get(name),
    system: async (name) => {
      asked.push(name);
      const found = system.get(name);
      if (found?.length) return found;
      if (found === undefined)
        await new Promise<void>((end) => clock.setTimeout(() => end(), GIVES_UP_MS));
      throw systemError(found === undefined ? 'EAI_AGAIN' : 'ENOTFOUND', 'getaddrinfo');
    },
  });
  const begin = (name: string, more: Partial<NameQuestion> = {}) => {
    const seen: { result?: unknown; text?: string } = {};
    names.resolve(name, { timeoutMs: 3_000, ...more }).then(
      (result) => Object.assign(seen, { result }),
      (error: Error) => Object.assign(seen, { result: codeOf(error), text: error.message }),
    );
    return seen;
  };
  const within = async (ms: number, name: string, more: Partial<NameQuestion> = {}) => {
    const seen = begin(name, more);
    await clock.advance(ms);
    return seen.result;
  };
  const flood = () => Array.from({ length: 50 }, (_, at) => begin(`silent-${at}.test`));
  return { clock, system, direct, asked, begin, within, flood };
}

describe('look-ups', () => {
  it('are shared by the callers of one name, and each caller has its own limit', async () => {
    const { clock, asked, begin } = host();
    const [first, second] = [begin('a.test', { timeoutMs: 1_000 }), begin('A.test')];
    await clock.advance(1_000);
    expect(first.text).toBe('lookup a.test: the DNS resolver at 192.0.2.53 does not answer');
    expect(second).toEqual({});
    await clock.advance(2_000);
    begin('a.test');
    expect(asked).toEqual(['a.test']);
  });

  it('leave the queue with their last caller', async () => {
    const { clock, asked, flood, begin } = host();
    flood();
    const stop = new AbortController();
    begin('given-up.test', { timeoutMs: 60_000, signal: stop.signal });
    stop.abort();
    await clock.advance(3 * GIVES_UP_MS);
    expect(asked).toEqual(['silent-0.test']);
    expect(clock.armed).toBe(0);
  });

  it('do not wait for silent names', async () => {
    const { system, direct, within, flood } = host();
    system.set('in-ldap', ['10.0.0.1']).set('printer.local', ['10.0.0.2']);
    direct.set('in-dns.test', ['10.0.0.3']).set('unknown.test', []);
    expect(await within(0, 'in-ldap')).toEqual(['10.0.0.1']);
    flood();
    expect(await within(0, 'in-ldap')).toEqual(['10.0.0.1']);
    expect(await within(0, 'printer.local')).toEqual(['10.0.0.2']);
    expect(await within(25, 'in-dns.test')).toEqual(['10.0.0.3']);
    expect(await within(25, 'unknown.test')).toBe('ENOTFOUND');
  });

  it('ask DNS again while callers wait', async () => {
    const { clock, direct, begin, flood } = host();
    flood();
    const seen = begin('back.test');
    await clock.advance(500);
    direct.set('back.test', ['10.0.0.4']);
    await clock.advance(1_000);
    expect(seen.result).toEqual(['10.0.0.4']);
  });

  it('take the answer of the system while it has a thread', async () => {
    const { system, direct, within } = host();
    system.set('a.test', ['10.0.0.1']);
    direct.set('a.test', ['10.0.0.2']);
    expect(await within(2_000, 'a.test')).toEqual(['10.0.0.1']);
  });
});

describe('the last addresses', () => {
  it('serve only callers that ask for them, until the resolver answers again', async () => {
    const { clock, system, within } = host();
    system.set('gateway.test', ['10.0.0.1']);
    await within(0, 'gateway.test', KEEP);
    system.clear();
    expect(await within(250, 'gateway.test', KEEP)).toEqual(['10.0.0.1']);
    expect(await within(0, 'gateway.test', KEEP)).toEqual(['10.0.0.1']);
    expect(await within(3_000, 'gateway.test')).toBe('EAI_AGAIN');
    await clock.advance(3_600_000);
    expect(await within(0, 'gateway.test', KEEP)).toEqual(['10.0.0.1']);
    system.set('gateway.test', ['10.0.0.2']);
    await clock.advance(GIVES_UP_MS);
    expect(await within(0, 'gateway.test', KEEP)).toEqual(['10.0.0.2']);
  });

  it('are forgotten when the resolver says that the name is gone', async () => {
    const { system, within } = host();
    system.set('gateway.test', ['10.0.0.1']);
    await within(0, 'gateway.test', KEEP);
    system.set('gateway.test', []);
    expect(await within(0, 'gateway.test', KEEP)).toBe('ENOTFOUND');
    system.clear();
    expect(await within(3_000, 'gateway.test', KEEP)).toBe('EAI_AGAIN');
  });
});

describe('the files of the resolver', () => {
  it('hosts', () => {
    const text =
      '\ufeff10.0.0.1 One alias # two\r\n#10.0.0.2 one\n::1\tone\nwrong one\n10.0.0.1 one';
    expect(Object.fromEntries(parseHosts(text))).toEqual({
      one: ['10.0.0.1', '::1'],
      alias: ['10.0.0.1'],
    });
  });

  it.each([
    ['db', '', ['db.corp.test', 'db']],
    ['db', 'search a b.', ['db.a', 'db.b', 'db']],
    ['db.x', 'search a\ndomain b', ['db.x', 'db.x.b']],
    ['db.x', 'search a .\noptions timeout:1 ndots:2', ['db.x.a', 'db.x']],
    ['db.', 'search a', ['db']],
  ])('%s with %j is searched as %j', (name, text, expected) => {
    const settings = parseResolvConf(text, { hostname: 'one.corp.test' });
    expect(searchedNames(name, settings)).toEqual(expected);
  });

  it('variables override resolv.conf', () => {
    const variables = { hostname: 'one', localDomain: 'b c', options: 'ndots:99' };
    expect(parseResolvConf('nameserver ::1 ; x\nsearch a', variables)).toEqual({
      servers: ['::1'],
      search: ['b', 'c'],
      ndots: 15,
    });
  });

  it('nsswitch.conf', () => {
    const text = '# hosts: nis\nhosts:  files mdns4_minimal [NOTFOUND=return] dns # x\n';
    expect(parseNameSources(text)).toEqual(['files', 'mdns4_minimal', '[NOTFOUND=return]', 'dns']);
    expect(parseNameSources('')).toEqual(['files', 'dns']);
  });

  it('any text gives only addresses, and a search that has the name itself', async () => {
    const words = ['search', 'domain', 'options', 'ndots:3', '::1', 'a', '.', '#', '\n', '\r\n'];
    const texts = fc.array(fc.oneof(fc.constantFrom(...words), fc.string({ maxLength: 4 })));
    const holds = (parts: string[]): void => {
      const text = parts.join(' ');
      for (const found of parseHosts(text).values()) expect(found.join()).toMatch(/^[\d:.,a-f]+$/);
      expect(searchedNames('db', parseResolvConf(text, { hostname: 'one' }))).toContain('db');
    };
    await fc.assert(fc.property(texts, holds), { seed: 1 });
  });
});
