/** Binds the certificate that a server shows to proxies and peers to the CA in the server's own store. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type ServerCertificateEvent,
  serverCertificateMachine,
} from '../../machines/server/server-certificate.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { renewalInMs } from '../../src/federation/joining/authority.ts';
import { type AuthorityDeps, activeRoot } from '../../src/server/ca/authority.ts';
import { signServerCertificate } from '../../src/server/ca/server-certificate.ts';
import { acceptsPeers } from '../../src/server/peering/beside-consul.ts';
import { caRoots } from '../../src/state/store/read/small-tables.ts';
import type { StoreReader } from '../../src/state/store/view.ts';
import { caWorld } from '../assembly/ca-world.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { followStore } from '../federation/store-watch.ts';

/** A secondary has the roots a moment before its intermediate, which is not worth a warning. */
const QUIET_FAILURES = 2;

/**
 * The actor that signs the server's own certificate: for a `ports.grpc_tls` that has none, and from
 * the first token for a peer on.
 */
export function serverCertificateSpecs(
  base: Foundation,
  { store, raftApply }: Pick<AuthorityDeps, 'store' | 'raftApply'>,
): readonly ChildSpec[] {
  const { plan, role } = base;
  const hasOwn = (plan.tls.grpc.certFile ?? plan.tls.certFile) !== undefined;
  const isForPort = plan.ports.grpcTls !== null && !hasOwn;
  if (!plan.connect.enabled || !(isForPort || plan.connect.peering)) return [];
  const publish = base.own('serverIdentity');
  const isWanted = (reader: StoreReader): boolean => isForPort || acceptsPeers(reader);
  const { clock, random } = base.world;
  const deps = {
    store,
    raftApply,
    clock,
    random,
    world: caWorld(base),
    datacenter: plan.datacenter,
  };
  const log = base.log.child('server-certificate');
  const post = base.bus.postFor('server-certificate');
  const signer = fromCallback(({ sendBack }) => {
    let last = '';
    const read = (reader: StoreReader) => (isWanted(reader) ? signerIn(reader) : last);
    return followStore(store, read, (present) => {
      if (present === last) return;
      last = present;
      sendBack({ type: 'signer.changed' } satisfies ServerCertificateEvent);
    });
  });
  const sign = fromPromise(async () => {
    const identity = await signServerCertificate(deps, role.isPrimary);
    const nowMs = clock.now();
    const renewAtMs = nowMs + renewalInMs(identity.certPem, nowMs);
    return { identity: new Concealed(identity), renewAtMs };
  });
  const logic = serverCertificateMachine.provide({
    actors: { signer, sign },
    actions: {
      readClock: ({ self }) => self.send({ type: 'clock.read', nowMs: clock.now() }),
      publish: (_, { identity }) => {
        publish(identity);
        if (isForPort) post.send('proxy-streams', { type: 'server-certificate.issued', identity });
        log.info(
          `${isForPort ? 'the gRPC port' : 'this server'} has a new certificate from the CA of the mesh`,
        );
      },
      announceFailure: (_, { error, failures }) =>
        log[failures > QUIET_FAILURES ? 'warn' : 'debug'](
          'the CA of the mesh signs no certificate for the gRPC port, will retry',
          { error },
        ),
    },
  });
  return [child('server-certificate', logic)];
}

/** Changes with the key that signs, and with the chain above it. Empty without a CA. */
function signerIn(reader: StoreReader): string {
  const root = activeRoot(caRoots(reader).result);
  return root === undefined
    ? ''
    : [root.ID, root.SigningKeyID, ...(root.IntermediateCerts ?? [])].join();
}
