/**
 * The root CA of the mesh is rotated in a federation with a real Consul 1.9.1, in both roles: the
 * other datacenter follows, and certificates of both are accepted whichever of the roots a peer
 * trusts.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createKey } from '../../../src/wire/tls/pki/keys.ts';
import { createNodeRandom } from '../../../src/world/node/random.ts';
import {
  ask,
  type Datacenter,
  type MixedFederation,
  type Program,
  startMixedFederation,
  untilHolds,
} from '../../support/federation/mixed-federation.ts';
import { leadsTo, readCertificates, readChain } from '../../support/protocols/certificate-chain.ts';
import { consulPeer, pathOr } from '../peers/find.ts';

const CONSUL = pathOr('rotation of roots with a real Consul', consulPeer());
const READY_MS = 150_000;
const POLL_MS = 500;
/** Services request new certificates within 30 s after the roots have changed. */
const RENEWED_MS = 60_000;

interface Roots {
  readonly ActiveRootID: string;
  readonly Roots: readonly {
    readonly ID: string;
    readonly RootCert: string;
    readonly IntermediateCerts: readonly string[] | null;
  }[];
}

async function rootsOf(datacenter: Datacenter): Promise<Roots> {
  return JSON.parse((await ask(datacenter, '/v1/connect/ca/roots')).text) as Roots;
}

function activePem({ ActiveRootID, Roots }: Roots): string {
  return Roots.find(({ ID }) => ID === ActiveRootID)?.RootCert ?? '';
}

/** Indexes of the latest certificates. */
const seen = new Map<Datacenter, string>();

/**
 * Whether a peer that trusts only this root accepts the certificate of a service there. Requests it
 * like a proxy, by a blocking query: Consul renews no certificate without a waiting request.
 */
async function isAccepted(datacenter: Datacenter, rootPem: string): Promise<boolean> {
  const index = seen.get(datacenter);
  const query = index === undefined ? '' : `?index=${index}&wait=2s`;
  const answer = await fetch(`${datacenter.http}/v1/agent/connect/ca/leaf/web${query}`);
  seen.set(datacenter, answer.headers.get('x-consul-index') ?? '0');
  const { CertPEM } = (await answer.json()) as { readonly CertPEM: string };
  return leadsTo(readChain(CertPEM), readCertificates(rootPem), Date.now());
}

async function until(what: string, limitMs: number, holds: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + limitMs;
  while (!(await holds())) {
    if (performance.now() > end) throw new Error(`not within ${limitMs} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

describe.skipIf(CONSUL === null).each<[string, readonly [Program, Program]]>([
  ['our primary, a real secondary', ['mobius', 'consul']],
  ['a real primary, our secondary', ['consul', 'mobius']],
])('%s', (_, programs) => {
  let federation: MixedFederation;

  /** Sets a new key for the primary; returns the new root. */
  const rotate = async (): Promise<string> => {
    const { primary } = federation;
    const before = activePem(await rootsOf(primary));
    const PrivateKey = createKey(createNodeRandom()).pem;
    const body = JSON.stringify({ Provider: 'consul', Config: { PrivateKey } });
    expect(await ask(primary, '/v1/connect/ca/configuration', body)).toEqual({
      status: 200,
      text: '',
    });
    const after = activePem(await rootsOf(primary));
    expect(after).not.toBe(before);
    return after;
  };

  const untilFollowed = async (datacenter: Datacenter, rootPem: string): Promise<void> => {
    await until(`${datacenter.name} has the root`, RENEWED_MS, async () => {
      return activePem(await rootsOf(datacenter)) === rootPem;
    });
    const what = `${datacenter.name} has certificates below the new root`;
    await until(what, RENEWED_MS, () => isAccepted(datacenter, rootPem));
  };

  beforeAll(async () => {
    federation = startMixedFederation({ consul: CONSUL ?? '', programs });
    const { primary, secondary } = federation;
    await untilHolds(primary, '/v1/connect/ca/roots', (body) => (body as Roots).Roots.length === 1);
    await untilHolds(secondary, '/v1/connect/ca/roots', (body) => {
      const [root] = (body as Roots).Roots;
      return root?.IntermediateCerts?.length === 1;
    });
  }, READY_MS);

  afterAll(async () => {
    if (process.env['INTEROP_LOGS'] !== undefined) {
      for (const { name, log } of [federation.primary, federation.secondary]) {
        process.stdout.write(`--- ${name}\n${log.join('\n')}\n`);
      }
    }
    await federation?.stop();
  });

  it(
    'the other datacenter follows, and the old root verifies all certificates',
    async () => {
      const { primary, secondary } = federation;
      const oldRoot = activePem(await rootsOf(primary));
      for (const datacenter of [primary, secondary]) {
        expect(await isAccepted(datacenter, oldRoot)).toBe(true);
      }
      const newRoot = await rotate();
      await untilFollowed(primary, newRoot);
      await untilFollowed(secondary, newRoot);
      for (const datacenter of [primary, secondary]) {
        expect(await isAccepted(datacenter, oldRoot)).toBe(true);
        const listed = (await rootsOf(datacenter)).Roots.map(({ RootCert }) => RootCert);
        expect(listed).toContain(oldRoot);
      }
    },
    READY_MS,
  );

  // A real secondary retries only after up to 256 s.
  it.skipIf(programs[1] === 'consul')(
    'a secondary without a connection to the primary catches up later',
    async () => {
      const { primary, secondary } = federation;
      const oldRoot = activePem(await rootsOf(secondary));
      await federation.stopGateway(primary);
      const newRoot = await rotate();
      expect(await isAccepted(secondary, oldRoot)).toBe(true);
      expect(await isAccepted(primary, oldRoot)).toBe(true);
      federation.startGateway(primary);
      await untilFollowed(secondary, newRoot);
      expect(await isAccepted(secondary, oldRoot)).toBe(true);
    },
    READY_MS,
  );
});
