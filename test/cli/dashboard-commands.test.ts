/** `ui`, `catalog health` and `-datacenter=all`, against an agent with prepared answers. */

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { catalogCommands } from '../../src/cli/commands/catalog.ts';
import { uiCommand } from '../../src/cli/commands/ui.ts';
import { runCommandLine } from '../../src/cli/run.ts';
import { createMemoryDisk } from '../../src/world/memory-disk.ts';
import { createMemoryTerminal } from '../support/agents/terminal.ts';

type Prepared = readonly [status: number, body: unknown, headers?: Record<string, string>];

let answers: Record<string, Prepared> = {};
let opened: string[] = [];
let agent = '';
const server = createServer((request, response) => {
  const [status, body, headers] = answers[request.url ?? ''] ?? [404, ''];
  response.writeHead(status, headers).end(JSON.stringify(body));
});

beforeAll(async () => {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  agent = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());

async function run(line: string, hasBrowser = true) {
  const disk = createMemoryDisk();
  const terminal = createMemoryTerminal({ CONSUL_HTTP_ADDR: agent });
  const ui = uiCommand(disk, async (url) => hasBrowser && opened.push(url) > 0);
  const commands = [ui, ...catalogCommands(disk)];
  const exit = await runCommandLine('mobius', commands, line.split(' '), terminal);
  return { exit, out: terminal.stdout(), err: terminal.stderr() };
}

describe('catalog health', () => {
  const check = (Status: string, Output = '', Notes = '') => ({ Name: 'c', Status, Output, Notes });
  const instance = (ID: string, Address: string, ...Checks: readonly object[]) => ({
    Node: { Node: 'n1', Address: '10.0.0.1', Datacenter: 'east' },
    Service: { ID, Address, Port: 80 },
    Checks,
  });

  it('shows each instance with its worst check, on one line', async () => {
    const instances = [
      instance('a', '', check('passing', 'fine')),
      instance('b', '::1', check('warning', 'slow'), check('critical', 'no\nanswer\n')),
      instance('c', '10.0.0.2', check('passing'), check('warning', '', 'a note')),
    ];
    answers = { '/v1/health/service/web': [200, instances] };
    expect((await run('catalog health web')).out.replace(/ +/g, ' ').split('\n')).toEqual([
      'Node ID Address Health DC Cause',
      'n1 a 10.0.0.1:80 passing east -',
      'n1 b [::1]:80 critical east c: no answer',
      'n1 c 10.0.0.2:80 warning east c: a note',
      '',
    ]);
  });

  it('names the flag for a place that is written as for reach', async () => {
    answers = { '/v1/health/service/web.west': [200, []] };
    const { err } = await run('catalog health web.west');
    expect(err).toContain('run "mobius catalog health -datacenter=west web"');
  });

  it('says so if there is no instance, or no name', async () => {
    answers = { '/v1/health/service/web': [200, []] };
    expect((await run('catalog health web')).err).toBe('No instance of "web" was found.\n');
    expect(await run('catalog health')).toMatchObject({ exit: 1, out: '' });
  });
});

describe('ui', () => {
  beforeEach(() => {
    opened = [];
    answers = {
      '/': [301, '', { Location: '/page/' }],
      '/v1/acl/one-time-code': [200, { Code: 'c0de' }],
    };
  });

  it('opens the page at its path, with a code in place of the token', async () => {
    expect(await run('ui -token=secret')).toMatchObject({ exit: 0 });
    expect(opened).toEqual([`${agent}/page/#code=c0de`]);
  });

  it('prints the address if it is asked to, or has no browser', async () => {
    expect((await run('ui -print')).out).toBe(`${agent}/page/\n`);
    expect((await run('ui -token=secret', false)).out).toContain('#code=c0de within a minute');
    expect(opened).toEqual([]);
  });

  it('needs no code without ACLs, and names a token that is refused', async () => {
    answers['/v1/acl/one-time-code'] = [401, 'ACL support disabled'];
    expect((await run('ui -print -token=secret')).out).toBe(`${agent}/page/\n`);
    answers['/v1/acl/one-time-code'] = [403, 'ACL not found'];
    expect((await run('ui -token=secret')).err).toContain('ACL not found');
  });

  it('says how to turn the page on', async () => {
    answers['/'] = [200, 'Consul Agent'];
    expect(await run('ui')).toMatchObject({ exit: 1, err: expect.stringContaining('with -ui') });
  });
});

describe('-datacenter=all', () => {
  const EAST = { Datacenter: 'east', Value: { web: ['b', 'a'], db: [] } };
  const WEST = { Datacenter: 'west', Value: { web: [] } };
  const NORTH = { Datacenter: 'north', Error: { Status: 504, Message: 'no answer for 5s' } };
  const SERVICES = '/v1/federation/all/catalog/services';
  beforeEach(() => {
    answers = { '/v1/catalog/datacenters': [200, ['east']], [SERVICES]: [200, [EAST, WEST]] };
  });

  it('lists each service with its datacenter', async () => {
    const { exit, out } = await run('catalog services -datacenter=all -tags');
    const rows = out.split('\n').map((row) => row.trim().replace(/ +/g, ' '));
    expect([exit, rows]).toEqual([0, ['db east', 'web east a,b', 'web west', '']]);
  });

  it('names a datacenter that does not answer, and exits with 2', async () => {
    const Value = [{ Node: 'n1', ID: '', Address: '10.0.0.1', Datacenter: 'east' }];
    answers['/v1/federation/all/catalog/nodes'] = [200, [{ ...EAST, Value }, NORTH]];
    expect(await run('catalog nodes -datacenter=all')).toEqual({
      exit: 2,
      out: expect.stringMatching(/n1 +10.0.0.1 +east/),
      err: 'No answer from north: no answer for 5s\n',
    });
  });

  const withSites = (...sites: readonly (readonly [string, Prepared])[]) => {
    answers['/v1/operator/federation/sites'] = [200, sites.map(([Name]) => ({ Name }))];
    for (const [name, answer] of sites) answers[`/v1/catalog/services?dc=${name}`] = answer;
    return run('catalog services -datacenter=all');
  };

  it('asks the untrusted sites too, and names one that is offline', async () => {
    expect(await withSites(['kiosk', [200, { till: [] }]], ['van', [500, 'offline']])).toEqual({
      exit: 2,
      out: expect.stringMatching(/till +kiosk/),
      err: 'No answer from van: "offline"\n',
    });
  });

  it('asks each of many sites once, and a site not for itself', async () => {
    const names = Array.from({ length: 70 }, (_, at) => `shop-${at}`);
    const sites = ['east', ...names].map((name) => [name, [200, { till: [] }]] as const);
    const { exit, out } = await withSites(...sites);
    const rows = [...out.matchAll(/^till +(\S+)/gm)].map(([, name]) => name);
    expect([exit, rows.sort()]).toEqual([0, names.sort()]);
  });

  it.each([
    [403, 'Permission denied', 'That needs a token with "write" for operator and acl.'],
    [500, 'X.Y is not sent to an untrusted site', 'Run this command on their own hosts.'],
  ])('names the sites that it cannot ask, and exits with 0: %i', async (code, text, why) => {
    expect(await withSites(['kiosk', [code, text]], ['van', [code, text]])).toMatchObject({
      exit: 0,
      err: `Untrusted sites were not asked: kiosk, van. ${why}\n`,
    });
  });

  it.each([403, 500])(
    'does not take a list of sites that fails with %i for empty',
    async (code) => {
      answers['/v1/operator/federation/sites'] = [code, 'why'];
      expect(await run('catalog services -datacenter=all')).toMatchObject({
        exit: 0,
        err: expect.stringMatching(/^Untrusted sites .* unknown whether there are any: .*why/),
      });
    },
  );

  it('warns of the one datacenter whose list the ACLs have emptied', async () => {
    const empty = ['north', 'south'].map((Datacenter) => ({ Datacenter, Value: {} }));
    answers[SERVICES] = [200, [EAST, ...empty]];
    answers['/v1/internal/acl/authorize?dc=north'] = [200, [{ Allow: false }, { Allow: true }]];
    answers['/v1/internal/acl/authorize?dc=south'] = [200, [{ Allow: true }, { Allow: true }]];
    const { out, err } = await run('catalog services -datacenter=all -token=local');
    expect(out).toContain('east');
    expect(err).toMatch(
      /^ACLs may have emptied the list of north: the token may not read all services/,
    );
  });

  it('warns of an empty list if the servers do not say what the token may read', async () => {
    answers['/v1/catalog/services?stale'] = [200, {}];
    answers['/v1/internal/acl/authorize'] = [500, 'No cluster leader'];
    expect((await run('catalog services -stale -token=any')).err).toContain(
      'ACLs may have emptied this list: the servers do not say what the token may read.',
    );
  });

  it('means the datacenter of that name if there is one; * then means all', async () => {
    answers['/v1/catalog/datacenters'] = [200, ['all']];
    answers['/v1/catalog/services?dc=all'] = [200, { own: [] }];
    expect((await run('catalog services -datacenter=all')).out).toBe('own\n');
    expect((await run('catalog services -datacenter=*')).out).toContain('west');
  });

  it('says so if the agent lacks the route', async () => {
    answers = { '/v1/catalog/datacenters': [200, ['east']] };
    expect((await run('catalog nodes -datacenter=all')).err).toContain('name one with -datacenter');
  });
});
