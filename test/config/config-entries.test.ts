/** Goal: config entries in files are checked at the start, with Consul's error texts. */

import { expect, test } from 'vitest';
import { parseHcl } from '../../src/base/text/hcl.ts';
import { entriesInFiles } from '../../src/config/config-entries.ts';
import type { ConfigIssue } from '../../src/config/issues.ts';

function issuesOf(hcl: string): readonly string[] {
  const { bootstrap } = parseHcl(hcl);
  const issues: ConfigIssue[] = [];
  entriesInFiles(Array.isArray(bootstrap) ? bootstrap : [bootstrap], issues);
  return issues.map(({ text }) => text);
}

test.each([
  [
    'bootstrap { kind = "proxy-default" name = "global" }',
    'config_entries.bootstrap[0]: invalid config entry kind: proxy-default',
  ],
  [
    'bootstrap = [{ kind = "proxy-defaults" }, { kind = "service-splitter" name = "web" }]',
    'config_entries.bootstrap[1]: no splits configured',
  ],
  [
    'bootstrap { kind = "service-defaults" name = "web" protocl = "http" }',
    'config_entries.bootstrap[0]: 1 error occurred:\n\t* invalid config key "protocl"\n\n',
  ],
])('rejects %s', (hcl, text) => {
  expect(issuesOf(hcl)).toEqual([text]);
});

test('keeps an entry with an unknown mode of mesh gateways, and warns about it', () => {
  const issues: ConfigIssue[] = [];
  const entry = { kind: 'proxy-defaults', name: 'global', mesh_gateway: { mode: 'locl' } };
  expect(entriesInFiles([entry], issues)).toHaveLength(1);
  expect(issues).toMatchObject([
    {
      phase: 'warning',
      text: 'config_entries.bootstrap[0]: Invalid MeshGateway.Mode "locl". Must be one of "", "none", "local", or "remote".',
    },
  ]);
});
