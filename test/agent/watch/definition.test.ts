/** Goal: watches are accepted in every file format, and rejected with Consul's texts. */

import { describe, expect, it } from 'vitest';
import { readConfiguredWatch, readWatch } from '../../../src/agent/watch/definition.ts';
import { parseSource } from '../../../src/config/sources.ts';

const ARGS = { args: ['/bin/true'] };

it.each([
  [{ type: 'key', key: 'app/a b' }, '/v1/kv/app/a%20b'],
  [{ type: 'keyprefix', prefix: 'app/' }, '/v1/kv/app/?recurse'],
  [{ type: 'services', stale: true }, '/v1/catalog/services?stale'],
  [{ type: 'nodes', datacenter: 'dc2' }, '/v1/catalog/nodes?dc=dc2'],
  [
    { type: 'service', service: 'web', tag: ['a', 'b&c'], passingonly: true },
    '/v1/health/service/web?tag=a&tag=b%26c&passing',
  ],
  [{ type: 'service', service: 'web', tag: 'a' }, '/v1/health/service/web?tag=a'],
  [{ type: 'checks' }, '/v1/health/state/any'],
  [{ type: 'checks', state: 'critical' }, '/v1/health/state/critical'],
  [{ type: 'checks', service: 'web' }, '/v1/health/checks/web'],
  [{ type: 'event', name: 'deploy' }, '/v1/event/list?name=deploy'],
])('%j watches %s', (parameters, target) => {
  expect(readConfiguredWatch({ ...parameters, ...ARGS }).target).toBe(target);
});

it.each([
  [{}, 'Watch type must be specified'],
  [{ type: 'keys' }, 'Unsupported watch type: keys'],
  [{ type: 'constructor' }, 'Unsupported watch type: constructor'],
  [{ type: 'key' }, 'Must specify a single key to watch'],
  [{ type: 'key', key: 7 }, 'Expecting key to be a string'],
  [{ type: 'nodes', stale: 'yes' }, 'Expecting stale to be a boolean'],
  [{ type: 'nodes', colour: 'red', shape: 1 }, 'Invalid parameters: [colour shape]'],
  [{ type: 'checks', service: 'a', state: 'b' }, 'Cannot specify service and state'],
  [{ type: 'connect_roots' }, 'Watch type connect_roots is not allowed in agent config'],
  [{ type: 'nodes', handler: 'x' }, 'Only one watch handler allowed'],
  [{ type: 'nodes', handler_type: 'mail' }, "Handler type 'mail' not recognized"],
])('%j is rejected', (parameters, text) => {
  expect(() => readConfiguredWatch({ ...ARGS, ...parameters })).toThrow(text);
});

it('needs a handler in a configuration, and none on the command line', () => {
  expect(() => readConfiguredWatch({ type: 'nodes' })).toThrow('Must define a watch handler');
  expect(readWatch({ type: 'nodes' }).handler).toBeUndefined();
});

describe('an HTTP handler', () => {
  const files = {
    'a.hcl': `watches { type = "nodes" handler_type = "http" http_handler_config {
      path = "https://x/y" timeout = "3s" tls_skip_verify = true header { "x-foo" = ["a", "b"] } } }`,
    'a.json': `{"watches": [{"type": "nodes", "handler_type": "http", "http_handler_config": {
      "path": "https://x/y", "timeout": "3s", "tls_skip_verify": true, "header": {"x-foo": ["a", "b"]}}}]}`,
  };
  it.each(Object.entries(files))('is read from %s', (name, text) => {
    const { fragment } = parseSource(name, text, name.endsWith('hcl') ? 'hcl' : 'json');
    const watches = [fragment.get('watches')].flat() as Parameters<typeof readWatch>[0][];
    expect(watches.map((watch) => readWatch(watch).handler)).toEqual([
      {
        kind: 'http',
        url: 'https://x/y',
        method: 'POST',
        header: { 'x-foo': ['a', 'b'] },
        timeoutMs: 3_000,
        tlsSkipVerify: true,
      },
    ]);
  });

  it.each([
    [undefined, "Handler type 'http' requires 'http_handler_config' to be set"],
    [{}, "Failed to parse 'http_handler_config': Requires 'path' to be set"],
    [{ path: 'ftp://x' }, "Failed to parse 'http_handler_config': no URL: ftp://x"],
    [{ path: 'http://x', timeout: 'soon' }, 'Failed to parse timeout: soon'],
  ])('%j is rejected', (config, text) => {
    const parameters = { type: 'nodes', handler_type: 'http', http_handler_config: config };
    expect(() => readWatch(parameters)).toThrow(text);
  });
});
