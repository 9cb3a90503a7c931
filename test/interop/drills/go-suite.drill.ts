/** Goal: the Go client's own tests of peering and API gateways pass, with mobius as their `consul`. */

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { pathOr, presentPeer } from '../peers/find.ts';
import { BUNDLE, figure, temporaryFolder } from '../program.ts';

const GO = pathOr("the Go client's own tests", presentPeer('go'));
const MODULE = 'github.com/hashicorp/consul/api';
const WANTED =
  'Peering|APIGateway|HTTPRoute|TCPRoute|ExportedServices|ImportedServices|InlineCertificate|FileSystemCertificate|JWT';
/** mobius has no API of v2 resources. */
const LEFT_OUT = 'RawV2';

test.skipIf(!GO)("the Go client's tests of peering and API gateways pass", async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const script = '#!/bin/sh\nexec "$NODE" "$BUNDLE" "$@"\n';
  writeFileSync(join(folder.path, 'consul'), script, { mode: 0o755 });
  const PATH = `${folder.path}:${process.env['PATH']}`;
  const { stdout } = await promisify(execFile)(
    GO ?? '',
    [
      'test',
      MODULE,
      '-v',
      '-vet=off',
      '-count=1',
      '-parallel=1',
      '-run',
      WANTED,
      '-skip',
      LEFT_OUT,
    ],
    {
      cwd: new URL('../peers/api', import.meta.url),
      env: { ...process.env, PATH, NODE: process.execPath, BUNDLE },
      maxBuffer: 64 * 1024 * 1024,
    },
  ).catch((failure: { stdout: string; stderr: string }) => {
    const said = failure.stdout.split('\n').filter((line) => !line.startsWith('{'));
    throw new Error([...said, failure.stderr].join('\n'));
  });
  const results = stdout.match(/^--- \w+: \w+/gm) ?? [];
  figure(results.join('\n'));
  expect(results.filter((line) => line.startsWith('--- PASS')).length).toBeGreaterThanOrEqual(10);
});
