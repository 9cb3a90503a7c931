/**
 * Asks all datacenters for their standing at once. A leader does this to plan a promotion or a
 * removal, and to see which datacenters have stored it.
 */

import { textOf } from '../../base/errors/text.ts';
import { outsideKind } from '../../federation/sites/places.ts';
import { ABSENT } from '../../model/absence.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import type { Standing } from '../../model/federation/standing.ts';
import { askStanding, type StandingDeps } from './standing.ts';

export interface SurveyDeps extends StandingDeps {
  /** All datacenters with a member in the WAN pool or a federation state, this one too. */
  readonly known: () => readonly string[];
  /**
   * The datacenters with a server of Consul. Such servers do not read the
   * charter.
   */
  readonly foreign: () => readonly string[];
  /** Whether a server of that datacenter answers at all. */
  readonly isReachable: (datacenter: string) => boolean;
  readonly throughGateways: boolean;
}

export interface Survey {
  readonly answers: ReadonlyMap<string, Standing>;
  /** The error for each datacenter that has not answered. */
  readonly silent: ReadonlyMap<string, string>;
  /** The datacenters that were not asked, because their servers do not know the call. */
  readonly foreign: readonly string[];
}

export async function survey(
  deps: SurveyDeps,
  asked: { readonly From?: string; readonly WithDigest?: boolean; readonly except?: string },
  signal: AbortSignal,
): Promise<Survey> {
  const { From = '', WithDigest = false, except } = asked;
  const foreign = deps.foreign();
  const names = deps.known().filter((name) => name !== except && !foreign.includes(name));
  const results = await Promise.all(
    names.map(async (Datacenter) => {
      const request = { Datacenter, WithDigest, From: From === Datacenter ? '' : From };
      return [Datacenter, await askStanding(deps, request, signal).catch(textOf)] as const;
    }),
  );
  const answers = new Map<string, Standing>();
  const silent = new Map<string, string>();
  for (const [name, result] of results) {
    if (typeof result === 'string') silent.set(name, result);
    else answers.set(name, result);
  }
  return { answers, silent, foreign };
}

export function listed(names: Iterable<string>): string {
  return [...names].join(', ');
}

export function unknownText(deps: SurveyDeps, name: string): string {
  const kind = outsideKind(deps.store.view(), name);
  const other =
    kind === undefined
      ? ''
      : ` ${name} is a ${PLACE_KINDS[kind].word}, with a federation of its own.`;
  return `The federation ${ABSENT.datacenter} ${JSON.stringify(name)}. It has ${listed(deps.known())}.${other}`;
}
