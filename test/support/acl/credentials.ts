/** What can be done with the files of a node: its own certificate, and those that its CA key signs. */

import { X509Certificate } from 'node:crypto';
import { DAY_MS } from '../../../src/base/time.ts';
import { createAuthority, signAgent } from '../../../src/federation/joining/authority.ts';
import type { NodeFolder } from '../../../src/federation/joining/node-folder.ts';
import { passesOf } from '../../../src/federation/members/pass-uris.ts';
import { callOnce } from '../../../src/rpc/client/one-shot.ts';
import { createDialer } from '../../../src/rpc/dialer.ts';
import { STATUS_PING } from '../../../src/rpc/methods/status.ts';
import { TlsConfigurator } from '../../../src/wire/tls/configurator.ts';
import { signAgain } from '../../../src/wire/tls/pki/certificate.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { validityOf } from '../../../src/wire/tls/pki/renewal.ts';
import type { TlsIdentity, World } from '../../../src/world/world.ts';

type Surroundings = Pick<World, 'network' | 'clock' | 'random'>;

export async function identityIn(files: NodeFolder): Promise<TlsIdentity> {
  return { certPem: await files.read('certificate'), keyPem: await files.read('key') };
}

export interface Forgery {
  readonly datacenter: string;
  readonly node: string;
  readonly role: 'server' | 'client';
  /** Signed by a new intermediate below the CA. */
  readonly isIndirect?: boolean;
}

/** A new key, with a certificate by the CA of a server's directory and that server's passes. */
export async function forgedWith(
  { random, clock }: Surroundings,
  files: NodeFolder,
  forgery: Forgery,
): Promise<TlsIdentity> {
  const root = await files.authority();
  if (root === undefined) throw new Error(`${files.folder} has no CA`);
  const making = { random, nowMs: clock.now() };
  const { pem: keyPem, spki } = createKey(random);
  const subject = { ...forgery, spki, passes: passesOf(await files.read('certificate')) };
  if (!forgery.isIndirect) return { certPem: signAgent(subject, DAY_MS, root, making), keyPem };
  const own = createAuthority(forgery.datacenter, making);
  const read = new X509Certificate(own.certPem);
  const between = signAgain(read, validityOf(read), root, random);
  return { certPem: signAgent(subject, DAY_MS, own, making) + between, keyPem };
}

export interface Target {
  readonly datacenter: string;
  readonly address: string;
  /** Its trusted CAs, so that only the server's verdict decides. */
  readonly caPem: string;
}

/** Whether that server answers a call that is made with this certificate. */
export function isAnswered(
  { network, clock }: Surroundings,
  identity: TlsIdentity,
  { datacenter, address, caPem }: Target,
): Promise<boolean> {
  const verifying = { verifyIncoming: true, verifyIncomingRpc: true, verifyOutgoing: true };
  const tls = new TlsConfigurator(
    {
      datacenter,
      domain: 'consul',
      ...verifying,
      verifyServerHostname: true,
      minVersion: 'TLSv1.2',
    },
    { caPem: [caPem], identity },
  );
  const dialer = createDialer({ network, datacenter, role: 'client', tls });
  const server = { node: 'any', datacenter, address: { address, port: 8300 } };
  return callOnce({ dialer, clock }, server, STATUS_PING, {}).then(
    () => true,
    () => false,
  );
}
