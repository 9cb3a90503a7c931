/** Goal: HTTPS uses certificates and rules of its own if they are configured. */

import { afterEach, beforeEach, expect, it } from 'vitest';
import { loadPlan, requestOfPaths } from '../../src/config/load.ts';
import { TlsConfigurator } from '../../src/wire/tls/configurator.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import { createFolderDisk, type FolderDisk } from '../support/folder-disk.ts';
import { testCa, testCertificate } from '../support/tls-files.ts';

let disk: FolderDisk;
beforeEach(async () => {
  disk = await createFolderDisk();
});
afterEach(() => disk.destroy());

const SERVER = testCertificate('server.dc1.consul');
const WEB = testCertificate('www.example');

/** The TLS settings of HTTPS for an agent with this configuration. */
async function served(settings: string) {
  const files = {
    'ca.pem': testCa.certPem,
    'server.pem': SERVER.certPem,
    'server-key.pem': SERVER.keyPem,
    'web.pem': WEB.certPem,
    'web-key.pem': WEB.keyPem,
    'a.hcl': `data_dir = "d" bind_addr = "127.0.0.1"\n${settings}`,
  };
  for (const [name, text] of Object.entries(files)) {
    await disk.writeFileAtomic(name, Buffer.from(text));
  }
  const world = { ...createNodeWorld(), disk };
  const loaded = await loadPlan(requestOfPaths(['a.hcl'], undefined), world, 'host1');
  if (!loaded.ok) throw new Error(loaded.text);
  const { datacenter, domain, tls } = loaded.plan;
  return new TlsConfigurator({ datacenter, domain, ...tls }, loaded.tls).incomingHttps(5_000);
}

const COMMON = 'ca_file = "ca.pem" cert_file = "server.pem" key_file = "server-key.pem"';

it.each([
  [`${COMMON}`, SERVER, 'none'],
  [`${COMMON} verify_incoming = true`, SERVER, 'require'],
  [`${COMMON} verify_incoming_rpc = true`, SERVER, 'none'],
  [`${COMMON} verify_incoming_https = true`, SERVER, 'require'],
  [`tls { defaults { ${COMMON} verify_incoming = true } }`, SERVER, 'require'],
  [
    `tls { defaults { ${COMMON} verify_incoming = true } https { verify_incoming = false } }`,
    SERVER,
    'none',
  ],
  [
    `tls { defaults { ${COMMON} } https { cert_file = "web.pem" key_file = "web-key.pem" } }`,
    WEB,
    'none',
  ],
])('%s', async (settings, { certPem, keyPem }, clientCertificate) => {
  expect(await served(settings)).toMatchObject({
    caPem: [testCa.certPem],
    identity: { certPem, keyPem },
    clientCertificate,
  });
});

it('is not served without a certificate', async () => {
  expect(await served('ports { https = 8501 }')).toBeUndefined();
});
