/** Messages to and from `agent-files`, which writes an agent's registrations, keys, tokens and certificates. */

import type { AgentTokenName } from '../../src/acl/agent-tokens.ts';
import type { LocalCheck, LocalView } from '../../src/agent/local/definitions.ts';
import type { Concealed } from '../../src/base/concealed.ts';
import type { Unsaved } from '../../src/model/federation/overview.ts';
import type { KeyRing } from '../../src/wire/gossip/keyring.ts';
import type { Reply } from '../reply.ts';
import type { RouteShape } from './shape.ts';

/** The whole wanted content of one part of the files. It replaces what was wanted before. */
export type WantedFiles =
  | { readonly kind: 'registrations'; readonly view: LocalView }
  | { readonly kind: 'gossip keys'; readonly path: string; readonly ring: KeyRing }
  | {
      readonly kind: 'tokens';
      readonly folder: string;
      readonly tokens: ReadonlyMap<AgentTokenName, string>;
    }
  | {
      readonly kind: 'federation files';
      readonly path: string;
      readonly content: Uint8Array;
      readonly mode: number | undefined;
    }
  | { readonly kind: 'TTL result'; readonly check: LocalCheck };

export interface FilesMessages {
  /** Answered when this content, or a later one, is on the disk. Refused when an attempt has failed. */
  'files.save': { readonly wanted: Concealed<WantedFiles>; readonly reply: Reply<null> };
  /** What the agent uses, and would lose in a restart. */
  'unsaved.changed': { readonly items: readonly Unsaved[] };
}

const type = 'files.save';
const to = 'agent-files';

export const FILES_ROUTES = [
  { from: 'local-services', type, to, why: 'a registration is confirmed only when it is saved' },
  { from: 'gossip.lan', type, to, why: 'a gossip key is confirmed only when it is saved' },
  { from: 'gossip.wan', type, to, why: 'a gossip key is confirmed only when it is saved' },
  { from: 'secrets-keeper', type, to, why: 'the keys of a rotation are saved before their use' },
  { from: 'agent', type, to, why: 'a token of the agent is confirmed only when it is saved' },
  { from: 'node-directory', type, to, why: 'secrets and certificates are saved before their use' },
  {
    from: 'agent-files',
    type: 'unsaved.changed',
    to: 'unsaved-report',
    why: 'the status on every node names what is not saved',
  },
] as const satisfies readonly RouteShape[];
