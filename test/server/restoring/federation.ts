/**
 * A simulated host that restores `east`. The servers and gateways of all datacenters are stand-ins on
 * ports of its loopback address.
 */

import { writeSetup } from '../../../src/federation/backups/records.ts';
import { authorityPolicy } from '../../../src/federation/joining/access.ts';
import { signAgent } from '../../../src/federation/joining/authority.ts';
import {
  JOIN_ALPN,
  JoinAnswer,
  JoinQuestion,
  receiveMessage,
  sendMessage,
} from '../../../src/federation/joining/channel.ts';
import { PresentFederation } from '../../../src/model/federation/restore.ts';
import { DIAL_KINDS } from '../../../src/rpc/dialer.ts';
import { writePolicy } from '../../../src/server/joining/access-writes.ts';
import { storeAuthority } from '../../../src/server/joining/records.ts';
import type { RestoreOrder } from '../../../src/server/restoring/datacenter.ts';
import type { Draft } from '../../../src/server/restoring/draft.ts';
import { encode } from '../../../src/wire/msgpack/schema.ts';
import { EMPTY_BODY, encodeResponse } from '../../../src/wire/rpc/headers.ts';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import type { ByteStream, TlsIdentity } from '../../../src/world/world.ts';
import { DAY, NOW, watchedDisk } from '../../federation/backups/builders.ts';
import { SETUP } from '../backups/leader.ts';
import {
  ALL_RIGHTS,
  addNode,
  addTokens,
  authorityOf,
  emptyDraft,
  idOf,
  tokenOf,
} from './drafts.ts';

export const at = (port: number): string => `127.0.0.1:${port}`;
/** The port of the gateway of the new server. */
export const OWN_PORT = 9443;

export const ORDER: RestoreOrder = {
  place: { datacenter: 'east', node: 'new', address: '127.0.0.1', wanAddress: at(OWN_PORT) },
  invitation: undefined,
  silence: 'refuse',
  listenAt: async () => [{ host: '127.0.0.1', port: OWN_PORT }],
};

const NAMES = ['east', 'west', 'north'];
export const trusted = () => NAMES.map((name) => authorityOf(name).certPem);

const IDENTITIES = new Map<string, TlsIdentity & { readonly spki: Buffer }>();

/** The certificate and key of a server of this datacenter. */
export function serverOf(datacenter: string) {
  const known = IDENTITIES.get(datacenter);
  if (known !== undefined) return known;
  const random = createSeededRandom(datacenter);
  const { pem: keyPem, spki } = createKey(random);
  const subject = { role: 'server', datacenter, node: 'one', spki } as const;
  const certPem = signAgent(subject, DAY, authorityOf(datacenter), { random, nowMs: NOW });
  IDENTITIES.set(datacenter, { certPem, keyPem, spki });
  return { certPem, keyPem, spki };
}

/** Lets the state trust the authority of each of these datacenters. */
export async function trust(draft: Draft, ...names: readonly string[]): Promise<void> {
  for (const datacenter of names) {
    const policy = authorityPolicy(datacenter, authorityOf(datacenter).certPem);
    await writePolicy({ ...draft, datacenter }, policy);
  }
}

/** A backup of the primary `east`, whose server `old` has the ID 1. Its tokens are 1, 2 and 3. */
export async function eastDraft(...others: readonly string[]) {
  const draft = emptyDraft();
  await storeAuthority(draft.raftApply, 'agent-ca', authorityOf('east'));
  await writeSetup(draft.raftApply, SETUP);
  await trust(draft, 'east', ...others);
  await addNode(draft, 'old', { ID: idOf(1) });
  await addTokens(
    draft,
    tokenOf(1, 'Datacenter east: gateway'),
    tokenOf(2, 'Datacenter east: replication'),
    tokenOf(3, 'Master Token', ALL_RIGHTS),
  );
  return draft;
}

export function restoringHost() {
  const simulation = createSimulation({ seed: 1, epochMs: NOW });
  const files = watchedDisk();
  const host = simulation.host({ name: 'new', addresses: ['127.0.0.1'] });
  const world = { ...host.world, disk: files.disk };
  const { network, clock } = world;
  const listen = (port: number, datacenter: string, serve: (stream: ByteStream) => unknown) => {
    const options = {
      ...{ caPem: [], identity: serverOf(datacenter), handshakeTimeoutMs: 1000 },
      ...{ alpn: [JOIN_ALPN, DIAL_KINDS['rpc-single'].alpn] },
      ...({ clientCertificate: 'none', minVersion: 'TLSv1.3' } as const),
    };
    const accept = (plain: ByteStream) =>
      void network
        .tlsServer(plain, options)
        .then(serve)
        .catch(() => {});
    return simulation.settle(network.listenTcp({ address: '127.0.0.1', port }, accept));
  };
  return {
    ...{ ...files, simulation, world },
    /** A server that answers `Restore.Ask` with these answers or errors, the last one from then on. */
    async answering(port: number, datacenter: string, ...all: (PresentFederation | string)[]) {
      const requests: string[] = [];
      await listen(port, datacenter, (stream) => {
        const data = (chunk: Uint8Array) => {
          const answer = all[requests.length] ?? all.at(-1) ?? '';
          requests.push(Buffer.from(chunk).toString('latin1'));
          const isError = typeof answer === 'string';
          const header = { ServiceMethod: 'Restore.Ask', Seq: 1, Error: isError ? answer : '' };
          stream.write(
            encodeResponse(header, isError ? EMPTY_BODY : encode(PresentFederation, answer)),
          );
        };
        stream.listen({ data });
      });
      return requests;
    },
    /** A server that answers a host without a certificate. */
    greeting: (
      port: number,
      datacenter: string,
      answer: (to: JoinQuestion) => Partial<JoinAnswer>,
    ) =>
      listen(port, datacenter, async (stream) => {
        const limits = { clock, bytesMax: 100_000, timeoutMs: 1000 };
        const question = await receiveMessage(stream, JoinQuestion, limits);
        sendMessage(stream, JoinAnswer, JoinAnswer.of(answer(question)));
      }),
  };
}
