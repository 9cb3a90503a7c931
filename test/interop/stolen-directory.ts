// What the copy of a node's directory can present to the server port of a real process.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { DAY_MS } from '../../src/base/time.ts';
import { signAgent } from '../../src/federation/joining/authority.ts';
import { passesOf } from '../../src/federation/members/pass-uris.ts';
import { createKey } from '../../src/wire/tls/pki/keys.ts';
import { createSeededRandom } from '../../src/world/simulated/random.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import type { Host } from './started-nodes.ts';

function fileOf(host: Host, name: string): string {
  return readFileSync(join(host.folder, 'mobius-data/federation', name), 'utf8');
}

export function identityOf(host: Host): TlsIdentity {
  return { certPem: fileOf(host, 'agent.pem'), keyPem: fileOf(host, 'agent-key.pem') };
}

/** A server of another name and key, signed by the certificate authority in that directory. */
export function forgedIn(host: Host, datacenter: string, node: string): TlsIdentity {
  const random = createSeededRandom(node);
  const { pem: keyPem, spki } = createKey(random);
  const authority = { certPem: fileOf(host, 'ca.pem'), keyPem: fileOf(host, 'ca-key.pem') };
  const passes = passesOf(fileOf(host, 'agent.pem'));
  const subject = { role: 'server', datacenter, node, spki, passes } as const;
  return { certPem: signAgent(subject, DAY_MS, authority, { random, nowMs: Date.now() }), keyPem };
}

/** Whether the server at that address answers a call. */
export function acceptsIdentity(host: string, { certPem, keyPem }: TlsIdentity): Promise<boolean> {
  const options = { cert: certPem, key: keyPem, ALPNProtocols: ['consul/rpc-single'] };
  const socket = connect({ host, port: 8300, rejectUnauthorized: false, ...options });
  return new Promise<boolean>((resolve) => {
    socket.on('error', () => resolve(false)).on('close', () => resolve(false));
    socket.on('data', () => resolve(true));
    // In msgpack: the header of a call of Status.Ping, and its empty request.
    socket.write(Buffer.from('\x82\xadServiceMethod\xabStatus.Ping\xa3Seq\x01\x80', 'latin1'));
  }).finally(() => socket.destroy());
}
