/**
 * Gets a new certificate for the `certificate-renewal` chart, and has `node-directory` store it. A
 * server signs with the CA key in its directory, so it needs neither a leader nor the primary. A
 * client agent asks a server, with its token.
 */

import { fromPromise } from 'xstate';
import { certificateRenewalMachine } from '../../machines/agent/certificate-renewal.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { splitHostPort } from '../../src/base/text/host-port.ts';
import { proofOf, renewalInMs, signAgent } from '../../src/federation/joining/authority.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { serverAddresses } from '../../src/federation/joining/server-addresses.ts';
import { passesOf } from '../../src/federation/members/pass-uris.ts';
import { serverMembers } from '../../src/model/cluster/member.ts';
import { callInsecure } from '../../src/rpc/client/insecure.ts';
import { INVITATION_RENEW } from '../../src/rpc/methods/invitation.ts';
import { parseSigningKey } from '../../src/wire/tls/pki/keys.ts';
import { child } from '../assembly/child.ts';
import { type Foundation, STORE_LIMIT } from '../assembly/foundation.ts';
import { ownKey } from './membership-reads.ts';

/**
 * This many failures are not logged as warnings, because a client agent that has just started knows
 * no server yet.
 */
const QUIET_FAILURES = 2;

export function certificateRenewalSpec(base: Foundation, node: ManagedNode): ChildSpec {
  const { tls, world } = base;
  const log = base.log.child('certificate-renewal');
  const post = base.bus.postFor('certificate-renewal');
  const inUse = (): string => tls.configured().identity?.certPem ?? '';
  const logic = certificateRenewalMachine.provide({
    actors: {
      readStanding: fromPromise(async () => {
        const key = ownKey(base);
        return {
          dueInMs: renewalInMs(inUse(), world.clock.now()),
          isExpelled: (node.record.expulsions ?? []).some(({ Key }) => Key === key),
        };
      }),
      sign: fromPromise(async () => {
        const replaces = inUse();
        const sign = node.record.role === 'server' ? signOwn : askServers;
        return { certPem: await sign(base, node, await node.files.read('key')), replaces };
      }),
      store: fromPromise(async ({ input }) => {
        const request = { type: 'certificate.store', ...input } as const;
        const isStored = await post.ask('node-directory', request, STORE_LIMIT);
        if (isStored) log.info('agent certificate renewed');
      }),
    },
    actions: {
      announceFailure: (_, { error, failures }) =>
        log[failures > QUIET_FAILURES ? 'warn' : 'debug'](
          'agent certificate could not be renewed, will retry',
          { error },
        ),
    },
  });
  return child('certificate-renewal', logic);
}

async function signOwn(
  { world }: Foundation,
  { files, record, secrets }: ManagedNode,
  keyPem: string,
): Promise<string> {
  const authority = secrets.authority ?? (await files.authority());
  if (authority === undefined)
    throw new Error('this server has not got the CA from its leader yet');
  const passes = passesOf(await files.read('certificate'));
  const subject = { ...record, spki: parseSigningKey(keyPem).spki, passes };
  const making = { random: world.random, nowMs: world.clock.now() };
  return signAgent(subject, record.certificateLifeMs, authority, making);
}

async function askServers(
  base: Foundation,
  { record }: ManagedNode,
  keyPem: string,
): Promise<string> {
  const { clusterWorld, tls, tokens, views } = base;
  const deps = { ...clusterWorld, tls, datacenter: record.datacenter };
  const request = {
    Node: record.node,
    CSR: proofOf(keyPem),
    Token: tokens.own(),
    AllowStale: true,
  };
  const failures: string[] = [];
  for (const server of serverAddresses(serverMembers(views.lan), 'server')) {
    const { host: address, port } = splitHostPort(server);
    try {
      return await callInsecure(deps, { address, port }, INVITATION_RENEW, request);
    } catch (error) {
      failures.push(`${server}: ${textOf(error)}`);
    }
  }
  throw new Error(failures.join('; ') || 'no server is known');
}
