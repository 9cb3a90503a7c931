/**
 * The code that guards data and access, in the subjects of `test/subjects.ts` that have such code, and
 * the quick tests that must notice a change of it.
 * Each entry is the beginning of a path, so a directory or a family of files takes one line.
 */

import { filesIn } from '../runs/files.ts';
import type { SubjectName } from '../subjects.ts';

export interface Subject {
  readonly name: string;
  readonly sources: readonly string[];
  readonly tests: readonly string[];
}

const TABLE: Readonly<Record<string, Omit<Subject, 'name'>>> = {
  rights: {
    sources: [
      'src/acl/',
      'src/api/http/cache-rights.ts',
      'src/api/http/lasting-rights.ts',
      'src/api/http/local-guard.ts',
      'src/api/http/rights.ts',
      'src/rpc/changed-rights.ts',
      'src/rpc/guard.ts',
      'src/rpc/needs.ts',
      'src/rpc/permits/',
      'src/rpc/tokens/',
      'src/rpc/visible.ts',
      'src/server/endpoints/acl/',
    ],
    tests: [
      'test/acl/properties.',
      'test/acl/rules.',
      'test/acl/store-tokens.',
      'test/acl/agent-tokens.',
      'test/acl/authorizer.',
      'test/acl/diagnosis-rights.',
      'test/acl/explain.',
      'test/acl/identities.',
      'test/acl/initial.',
      'test/acl/login/',
      'test/acl/parse.',
      'test/acl/refusal.',
      'test/acl/token-',
      'test/api/http/cache-rights.',
      'test/api/http/local-guard.',
      'test/api/http/rights.',
      'test/rpc/changed-rights.',
      'test/rpc/guard',
      'test/rpc/needs.',
      'test/rpc/permits/',
      'test/rpc/tokens/',
      'test/rpc/visible.',
      'test/server/endpoints/acl/',
    ],
  },
  membership: {
    sources: [
      'actors/agent/membership',
      'machines/agent/membership.ts',
      'machines/agent/own-expulsion.ts',
      'machines/gossip/exclusion.ts',
      'machines/leader/expulsion.ts',
      'machines/leader/member-upkeep.ts',
      'src/federation/members/',
      'src/server/endpoints/membership.ts',
      'src/server/joining/',
      'src/server/members/',
    ],
    tests: [
      'test/machines/agent/membership',
      'test/machines/agent/own-expulsion.',
      'test/machines/leader/expulsion',
      'test/machines/leader/member-upkeep.',
      'test/actors/agent/membership.',
      'test/federation/members/check.',
      'test/federation/members/limits.',
      'test/federation/members/records.',
      'test/federation/members/restoring.',
      'test/machines/gossip/exclusion.',
      'test/server/endpoints/membership.',
      'test/server/joining/',
      'test/server/members/',
    ],
  },
  backups: {
    sources: [
      'actors/leader/backup',
      'actors/server/restore',
      'machines/leader/backup',
      'machines/server/backup-mirror.ts',
      'machines/server/restore.ts',
      'src/federation/backups/',
      'src/server/backups/',
      'src/server/endpoints/backups.ts',
      'src/server/endpoints/restore.ts',
      'src/server/restoring/',
    ],
    tests: [
      'test/federation/backups/',
      'test/machines/leader/backup',
      'test/machines/server/backup-mirror.',
      'test/machines/server/restore.',
      'test/actors/leader/backup',
      'test/actors/server/restore.',
      'test/server/backups/',
      'test/server/endpoints/backups.',
      'test/server/restoring/',
    ],
  },
  tunnels: {
    sources: [
      'actors/gateway/admission.ts',
      'machines/gateway/admission.ts',
      'src/federation/paths/admission.ts',
      'src/federation/paths/copies.ts',
      'src/federation/paths/followed-trust.ts',
      'src/federation/paths/rivals.ts',
      'src/federation/paths/tunnel.ts',
    ],
    tests: [
      'test/actors/gateway/admission.',
      'test/federation/paths/admission.',
      'test/federation/paths/followed-trust',
      'test/federation/paths/rivals.',
      'test/federation/paths/tunnel.',
      'test/machines/gateway/admission',
      'test/simulation/tunnels/lanes.',
      'test/simulation/tunnels/spoke-copies.',
      'test/simulation/tunnels/tunnel',
    ],
  },
  sites: {
    sources: ['actors/sites/', 'machines/sites/', 'src/federation/sites/', 'src/server/sites/'],
    tests: [
      'test/actors/sites/',
      'test/federation/sites/',
      'test/machines/sites/',
      'test/server/sites/',
    ],
  },
  shares: {
    sources: [
      'actors/leader/key-',
      'machines/leader/key-',
      'src/model/kv/key-share.ts',
      'src/server/endpoints/key-shares.ts',
      'src/server/shares/',
    ],
    tests: [
      'test/machines/leader/key-',
      'test/actors/leader/key-',
      'test/cli/kv-share.',
      'test/model/kv/key-share.',
      'test/server/endpoints/key-shares.',
      'test/server/shares/',
    ],
  },
  history: {
    sources: ['src/server/endpoints/history.ts', 'src/server/history/'],
    tests: ['test/server/endpoints/history.', 'test/server/history/'],
  },
} satisfies Partial<Record<SubjectName, unknown>>;

/** The subjects with these names, or all of them, with the paths of their files. */
export function subjectsNamed(names: readonly string[]): readonly Subject[] {
  const files = filesIn('actors', 'machines', 'src', 'test');
  const matching = (ending: string, beginning: string): readonly string[] => {
    const found = files.filter((file) => file.startsWith(beginning) && file.endsWith(ending));
    if (found.length > 0) return found;
    throw new Error(`no file begins with ${beginning}: correct test/mutation/subjects.ts`);
  };
  return (names.length > 0 ? names : Object.keys(TABLE)).map((name) => {
    const row = Object.hasOwn(TABLE, name) ? TABLE[name] : undefined;
    if (row === undefined) {
      throw new Error(`${name} is no subject: choose from ${Object.keys(TABLE).join(', ')}`);
    }
    return {
      name,
      sources: row.sources.flatMap((beginning) => matching('.ts', beginning)),
      tests: row.tests.flatMap((beginning) => matching('.test.ts', beginning)),
    };
  });
}
