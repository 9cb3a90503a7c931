/** Binds the writer of an agent's registrations and secrets to the disk. */

import { fromPromise } from 'xstate';
import { agentFilesMachine } from '../../machines/agent/agent-files.ts';
import type { WantedFiles } from '../../machines/routes/files.ts';
import type { Post } from '../../machines/routes.ts';
import { KEPT_TOKENS_FILE, keptTokensFields } from '../../src/acl/kept-tokens.ts';
import { CheckedFiles } from '../../src/agent/data/checked-files.ts';
import { Concealed } from '../../src/base/concealed.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { MINUTE_MS } from '../../src/base/time.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { saveKeyRing } from '../gossip/keyring-file.ts';
import { answer, refuse } from '../replies.ts';
import type { LocalStore } from './local-store.ts';

const SAVE_LIMIT = { timeoutMs: MINUTE_MS } as const;

export interface AgentFilesDeps {
  readonly world: World;
  readonly log: Log;
  readonly post: Post<'agent-files'>;
  readonly store: LocalStore;
}

export function createAgentFilesActor({ world, log, post, store }: AgentFilesDeps) {
  const write = (wanted: WantedFiles): Promise<void> => {
    switch (wanted.kind) {
      case 'registrations':
        return store.save(wanted.view);
      case 'TTL result':
        return store.saveFed(wanted.check);
      case 'gossip keys':
        return saveKeyRing(world, wanted.path, wanted.ring);
      case 'tokens': {
        const files = new CheckedFiles(world.disk, log, wanted.folder);
        return files.write(KEPT_TOKENS_FILE, keptTokensFields(wanted.tokens));
      }
      case 'federation files':
        return world.disk.writeFileAtomic(wanted.path, wanted.content, wanted.mode);
    }
  };
  return agentFilesMachine.provide({
    actors: { write: fromPromise(async ({ input }) => write(input.value)) },
    actions: {
      answer: (_, { replies }) => {
        for (const reply of replies) answer(reply, null);
      },
      refuse: (_, { replies, error }) => {
        for (const reply of replies) refuse(reply, error);
      },
      report: (_, { items }) => post.send('unsaved-report', { type: 'unsaved.changed', items }),
      announceFailure: (_, { items }) =>
        log.error('a change is not saved, and is written again until it is', {
          error: items.map((item) => `${item.What}: ${item.Error}`).join('; '),
        }),
      announceRecovery: () => log.info('all changes are saved again'),
    },
  });
}

/** The arguments of `post.ask` with which an actor has `wanted` saved. */
export function saveRequest(wanted: WantedFiles) {
  const question = { type: 'files.save', wanted: new Concealed(wanted) } as const;
  return ['agent-files', question, SAVE_LIMIT] as const;
}

/** Throws the error for a caller whose change the agent already uses. */
export function explainUnsaved(cause: unknown): never {
  throw new Error(
    `The change is in force, but not saved: ${textOf(cause)}. Free space on the agent's disk, or repair it. The agent keeps trying to save the change, which a restart before that can undo.`,
    { cause },
  );
}
