/**
 * Writes the files of a running node for the `node-directory` chart. After each write it publishes
 * the node's record and secrets as a view, which the other actors read as `managed`.
 */

import { fromPromise } from 'xstate';
import {
  type FileChange,
  type NewCertificate,
  nodeDirectoryMachine,
} from '../../machines/agent/node-directory.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import {
  type ManagedNode,
  NodeFolder,
  writeNodeRecord,
  writeNodeSecrets,
} from '../../src/federation/joining/node-folder.ts';
import { mergedExpulsions } from '../../src/federation/members/records.ts';
import { certificateAfter, secretsAfter } from '../../src/federation/secrets/adopting.ts';
import type { Delivery } from '../../src/federation/secrets/delivery.ts';
import { presentTrust } from '../../src/federation/secrets/succession.ts';
import type { TlsIdentity } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { type Foundation, STORE_LIMIT } from '../assembly/foundation.ts';
import { answer, refuse } from '../replies.ts';
import { saveRequest } from './agent-files.ts';

const ROTATED = {
  certificate: 'the agent certificate is from the new certificate authority',
  trust: 'a replaced certificate authority is no longer trusted',
} as const;

export function nodeDirectorySpec(base: Foundation, node: ManagedNode): ChildSpec {
  const log = base.log.child('node-directory');
  const post = base.bus.postFor('node-directory');
  const writer = new DirectoryWriter(base, node);
  const logic = nodeDirectoryMachine.provide({
    actors: {
      writeFile: fromPromise(({ input }) => writer.file(input)),
      writeSecrets: fromPromise(({ input }) => writer.secrets(input.value)),
      writeCertificate: fromPromise(({ input }) => writer.certificate(input)),
      useCertificate: fromPromise(async ({ input: identity }) => {
        await post.ask('tls-material', { type: 'certificate.stored', identity }, STORE_LIMIT);
      }),
      writeTrust: fromPromise(({ input }) => writer.trust(input)),
      useTrust: fromPromise(async ({ input: caPem }) => {
        await post.ask('tls-material', { type: 'trust.stored', caPem }, STORE_LIMIT);
      }),
    },
    actions: {
      answer: (_, { reply, isStored }) => answer(reply, isStored),
      refuse: (_, { reply, error }) => refuse(reply, error),
      announce: (_, { part }) => log.info(ROTATED[part]),
    },
  });
  return child('node-directory', logic);
}

class DirectoryWriter {
  readonly #base: Foundation;
  /** Always shows what was published last. */
  readonly #node: ManagedNode;
  readonly #files: NodeFolder;
  readonly #publish: (node: ManagedNode) => void;

  constructor(base: Foundation, node: ManagedNode) {
    this.#base = base;
    this.#node = node;
    const post = base.bus.postFor('node-directory');
    // The one writer repeats a write that has failed, and has `status` name it until then.
    const writeFileAtomic = async (path: string, content: Uint8Array, mode?: number) => {
      await post.ask(...saveRequest({ kind: 'federation files', path, content, mode }));
    };
    this.#files = new NodeFolder({ ...base.world.disk, writeFileAtomic }, node.files.folder);
    const publish = base.own('storedNode');
    this.#publish = (stored) => {
      publish(new Concealed(stored));
      post.send('own-gateway', { type: 'node.stored' });
    };
  }

  async file(change: FileChange): Promise<void> {
    const [node, files] = [this.#node, this.#files];
    switch (change.type) {
      case 'record.store':
        return this.#publish(await writeNodeRecord(files, node, change.changes.value));
      case 'expulsions.store': {
        const expulsions = mergedExpulsions(node.record.expulsions ?? [], change.expulsions);
        return this.#publish(await writeNodeRecord(files, node, { expulsions }));
      }
      case 'ring.store':
        return this.#publish(await writeNodeSecrets(files, node, { ring: change.ring.value }));
      case 'token.store':
        return files.write(change.file, `${change.secret.value}\n`);
      case 'authority.store':
        if (!(await files.has('authority'))) await files.keepAuthority(change.authority.value);
    }
  }

  async secrets(delivery: Delivery): Promise<NewCertificate | null> {
    const [node, files] = [this.#node, this.#files];
    const { tls, world } = this.#base;
    this.#publish(await writeNodeSecrets(files, node, secretsAfter(node.secrets, delivery)));
    const { identity } = tls.configured();
    if (identity === undefined) return null;
    const making = { random: world.random, nowMs: world.clock.now() };
    const certPem = certificateAfter(node, identity, delivery, making);
    const { authority } = node.secrets;
    // A server that was invited after a rotation has a current certificate, but no CA yet.
    const needsAuthority = certPem !== undefined || !(await files.has('authority'));
    if (node.record.role === 'server' && authority && needsAuthority) {
      await files.keepAuthority(authority);
    }
    return certPem === undefined ? null : { certPem, replaces: identity.certPem };
  }

  async certificate(signed: NewCertificate): Promise<Concealed<TlsIdentity> | null> {
    if (this.#base.tls.configured().identity?.certPem !== signed.replaces) return null;
    const certPem = signed.certPem + this.#node.record.endorsement;
    const keyPem = await this.#files.read('key');
    await this.#files.write('certificate', certPem);
    return new Concealed({ certPem, keyPem });
  }

  async trust(offered: string | null): Promise<string | null> {
    const [inUse = ''] = this.#base.tls.configured().caPem;
    const caPem = presentTrust(this.#node.secrets.facts, offered ?? inUse);
    if (caPem === inUse) return null;
    await this.#files.write('trusted', caPem);
    return caPem;
  }
}
