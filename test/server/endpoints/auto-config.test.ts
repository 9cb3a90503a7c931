// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates of another language
/** Goal: no agent gets settings or a certificate for a name that its JWT does not allow. */

import { generateKeyPairSync } from 'node:crypto';
import { SignJWT } from 'jose';
import { expect, it } from 'vitest';
import { createAgentRequest } from '../../../src/agent/certificate.ts';
import { AutoConfigRequest, AutoConfigResponse } from '../../../src/model/cluster/auto-config.ts';
import { autoConfigEndpoint } from '../../../src/server/endpoints/auto-config.ts';
import type {
  AutoConfigSetup,
  ConsensusView,
  ServerAcls,
} from '../../../src/server/endpoints/deps.ts';
import { createNodeRandom } from '../../../src/world/node/random.ts';
import type { Clock } from '../../../src/world/world.ts';
import { type ServerSetup, simulatedServer } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const NOW_S = 1_700_000_000;
const passedOn: string[] = [];

const LEADING: Partial<ConsensusView> = { leading: true, leaderAddress: null };

/**
 * The error text, or `answered`. `more`: other parts of the server, for requests that are not
 * rejected before.
 */
async function answerTo(
  given: Partial<AutoConfigRequest>,
  view = LEADING,
  more: ServerSetup = {},
): Promise<string> {
  const deps = simulatedServer({
    ...more,
    clock: { now: () => NOW_S * 1000, monotonic: () => 0 } as Clock,
    view: () => view,
    rpc: { call: () => Promise.reject(new Error('No cluster leader')) },
    autoConfig: {
      autoConfig: {
        authorization: {
          enabled: true,
          method: {
            JWTValidationPubKeys: [publicKey.export({ format: 'pem', type: 'spki' }).toString()],
            BoundAudiences: ['consul'],
            ClaimMappings: { host: 'node' },
          },
          claimAssertions: ['value.node == "${node}"'],
        },
      },
      settings: () => ({ ACL: {} }),
      callLeader: async (address: string, { Datacenter }: AutoConfigRequest) => {
        passedOn.push(`${Datacenter} ${address}`);
        return AutoConfigResponse.of({});
      },
    } as unknown as AutoConfigSetup,
  });
  const origin = { remote: null, signal: new AbortController().signal };
  const request = AutoConfigRequest.of({ Node: 'two', JWT: await jwt(), ...given });
  return Promise.resolve(autoConfigEndpoint(deps).handle(request, origin)).then(
    () => 'answered',
    (error: Error) => error.message,
  );
}

function jwt(audience = 'consul', lifetimeS = 300): Promise<string> {
  return new SignJWT({ host: 'two' })
    .setProtectedHeader({ alg: 'ES256' })
    .setAudience(audience)
    .setIssuedAt(NOW_S - 1000)
    .setExpirationTime(NOW_S + lifetimeS)
    .sign(privateKey);
}

function requestFor(node: string): string {
  const names = { datacenter: 'dc1', node, dnsNames: [], ipAddresses: [] };
  return createAgentRequest(names, createNodeRandom()).requestPem;
}

it('rejects a JWT that is invalid, expired or for others', async () => {
  const denied = 'Permission denied: Failed JWT authorization: ';
  expect(await answerTo({ JWT: 'x' })).toContain(denied);
  expect(await answerTo({ JWT: await jwt('others') })).toContain('does not match any bound');
  expect(await answerTo({ JWT: await jwt('consul', -500) })).toContain('token is expired');
});

it('rejects every name but that of the JWT', async () => {
  expect(await answerTo({ Node: 'one' })).toBe('Permission denied: Failed JWT claim assertion');
  expect(await answerTo({ Node: 'one" or value.node != "' })).toContain('Invalid request field');
  // As an escape in a text, this is the name in the JWT.
  expect(await answerTo({ Node: 'tw\\157' })).toContain('Invalid request field');
  expect(await answerTo({ CSR: requestFor('one') })).toBe(
    'Spiffe ID agent name (one) of the certificate signing request is not for the correct node ' +
      '(two)',
  );
  expect(await answerTo({ CSR: 'x' })).toBe('SPIFFE ID is not an Agent ID');
});

it('serves its own datacenter only, by the leader', async () => {
  expect(await answerTo({ Datacenter: 'dc2' })).toContain('cannot target a remote datacenter');
  const follower = { leading: false, leaderAddress: '10.0.0.3:8300' };
  expect(await answerTo({}, follower)).toBe('answered');
  expect(passedOn).toEqual(['dc1 10.0.0.3:8300']);
  expect(await answerTo({}, { ...follower, leaderAddress: null })).toBe('No cluster leader');
});

it.each([
  [true, expect.stringMatching(/^internal error: CA provider is nil: .* Try again in a few/)],
  [false, 'Connect must be enabled in order to use this endpoint'],
])('creates no token without a certificate (Connect: %s)', async (enabled, text) => {
  let writes = 0;
  const more = {
    connect: { enabled, primary: true },
    acls: {} as ServerAcls,
    store: new StoreHarness().store,
    random: createNodeRandom(),
    raftApply: async () => {
      writes += 1;
    },
  };
  expect(await answerTo({ CSR: requestFor('two') }, LEADING, more)).toEqual(text);
  expect(writes).toBe(0);
});
