/** Applies the decisions of the `tls-material` chart to the agent's TLS settings. No other code replaces them. */

import { type StoredPart, tlsMaterialMachine } from '../../machines/agent/tls-material.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { TlsMaterial } from '../../src/wire/tls/configurator.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { answer } from '../replies.ts';

export function tlsMaterialSpec({ tls, bus }: Pick<Foundation, 'tls' | 'bus'>): ChildSpec {
  const post = bus.postFor('tls-material');
  const use = (material: TlsMaterial): void => {
    tls.update(material);
    post.send('directory-upkeep', { type: 'certificates.changed' });
    post.send('own-gateway', { type: 'certificates.changed' });
  };
  const logic = tlsMaterialMachine.provide({
    actions: {
      useStored: (_, { stored }) => {
        const present = tls.configured();
        if (stored.type === 'trust.stored') use(withTrust(present, stored.caPem));
        else use({ ...present, identity: stored.identity.value });
        answer(stored.reply, null);
      },
      useRead: (_, { read, keep }) => {
        use(keeping(keep, tls.configured(), read.material.value));
        answer(read.reply, null);
      },
      useGiven: (_, { given, reply }) => {
        tls.give(given.value);
        answer(reply, null);
      },
    },
  });
  return child('tls-material', logic);
}

/** The first text is that of the node's own file. The others come from `ca_path`. */
function withTrust(material: TlsMaterial, caPem: string): TlsMaterial {
  return { ...material, caPem: [caPem, ...material.caPem.slice(1)] };
}

/** The material that a reload has read, with the `parts` that are in use now in place of its own. */
function keeping(parts: readonly StoredPart[], present: TlsMaterial, read: TlsMaterial) {
  const { identity, caPem } = present;
  const material = parts.includes('certificate') && identity ? { ...read, identity } : read;
  return parts.includes('trust') ? withTrust(material, caPem[0] ?? '') : material;
}
