/** Goal: Consul's Go test kit (`sdk/testutil`) starts mobius, if that is the `consul` of the PATH. */

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { goPeer, pathOr } from '../peers/find.ts';
import { BUNDLE, temporaryFolder } from '../program.ts';

const KIT = pathOr("Consul's Go test kit", goPeer('api/kit'));

test.skipIf(!KIT)(
  'the kit starts a server with TLS for gRPC, and a client agent',
  async () => {
    const folder = temporaryFolder();
    onTestFinished(folder.remove);
    const script = '#!/bin/sh\nexec "$NODE" "$BUNDLE" "$@"\n';
    writeFileSync(join(folder.path, 'consul'), script, { mode: 0o755 });
    const env = { PATH: folder.path, TMPDIR: folder.path, NODE: process.execPath, BUNDLE };
    const { stdout } = await promisify(execFile)(KIT ?? '', { env }).catch((cause) => {
      throw new Error(`${cause.stdout}\n${cause.stderr}`, { cause });
    });
    expect(stdout.trim().split('\n')).toEqual([
      'server is ready',
      'server has hello',
      'gRPC has a certificate of the mesh',
      'PASS',
    ]);
  },
  120_000,
);
