/** Counts which release the nodes run, and finds those that are behind the rest of the federation. */

import { CONSUL_VERSION } from '../../base/version.ts';
import { isMobiusServer } from '../../model/cluster/consul-tags.ts';
import type { Member } from '../../model/cluster/member.ts';
import { OLDEST_RELEASE } from '../../model/cluster/protocol.ts';
import { releaseOf } from '../../model/cluster/release.ts';
import type { Problem, ReleaseNodes } from '../../model/federation/overview.ts';
import type { Steps } from '../../world/turns.ts';
import { found } from '../problems/found.ts';
import { firstFew, listed } from '../problems/words.ts';
import { problemOf } from './problems.ts';

/** A node of mobius that announces no release. */
const UNNAMED = 'unnamed mobius';
/** Any member can set any tag. */
const RELEASES_MAX = 16;

function releaseName({ tags }: Pick<Member, 'tags'>): string {
  const announced = releaseOf(tags);
  if (announced !== '') return announced;
  const [, version = '', revision] =
    /^(\d[\w.+-]{0,31})(?::(\w*))?/.exec(tags['build'] ?? '') ?? [];
  const isOurs = isMobiusServer(tags) || (version === CONSUL_VERSION && !isCommit(revision));
  return isOurs ? UNNAMED : `Consul ${version}`.trim();
}

/** Consul puts the commit that it was built from behind its version. */
function isCommit(revision = ''): boolean {
  return /^[0-9a-f]{7,}$/.test(revision);
}

/** Of the members that are alive, the most common release first. */
export function* releasesOf(members: Iterable<Member>): Steps<readonly ReleaseNodes[]> {
  const all = new Map<string, ReleaseNodes>();
  for (const member of members) {
    yield;
    if (member.status !== 'alive') continue;
    const Release = releaseName(member);
    const { Nodes, Names } = all.get(Release) ?? { Nodes: 0, Names: [] };
    all.set(Release, { Release, Nodes: Nodes + 1, Names: firstFew([...Names, member.name]) });
  }
  return [...all.values()].sort((a, b) => b.Nodes - a.Nodes).slice(0, RELEASES_MAX);
}

/** Builds of one version cannot be ordered, so among them the most common one is the measure. */
function newestOf(all: readonly ReleaseNodes[]): string | undefined {
  const nodes = new Map<string, number>();
  for (const { Release, Nodes } of all) {
    if (/^\d/.test(Release)) nodes.set(Release, (nodes.get(Release) ?? 0) + Nodes);
  }
  const [newest] = [...nodes].sort(
    ([a, ofA], [b, ofB]) => compareVersions(b, a) || ofB - ofA || (a < b ? -1 : 1),
  );
  return newest?.[0];
}

function compareVersions(a: string, b: string): number {
  const numbers = (release: string) => /^(\d+)\.?(\d*)\.?(\d*)(-?)/.exec(release)?.slice(1) ?? [];
  // A pre-release, such as 9.0.0-rc1, comes before its release.
  const [one, other] = [a, b].map((release) =>
    numbers(release).map((part) => (part === '-' ? -1 : Number(part))),
  ) as [number[], number[]];
  return one.map((part, at) => part - (other[at] ?? 0)).find((step) => step !== 0) ?? 0;
}

/** Whether a name from `releasesOf` is that of a release which this one no longer works with. */
export function isBeforeOldest(release: string): boolean {
  return (
    release === UNNAMED || (/^\d/.test(release) && compareVersions(release, OLDEST_RELEASE) < 0)
  );
}

function describeGroup({ Release, Nodes, Names }: ReleaseNodes): string {
  const nodes = Names.length === 0 ? `${Nodes} of its nodes` : listed(Names, Nodes);
  return `${nodes} ${Nodes === 1 ? 'runs' : 'run'} ${Release}`;
}

/** One problem for each datacenter. Consul's agents are not behind: they may be there on purpose. */
export function releaseProblems(
  byDatacenter: ReadonlyMap<string, readonly ReleaseNodes[]>,
): readonly Problem[] {
  const newest = newestOf([...byDatacenter.values()].flat());
  if (newest === undefined) return [];
  return [...byDatacenter].flatMap(([datacenter, releases]) => {
    const behind = releases.filter(({ Release }) => Release !== newest && !/^Consul/.test(Release));
    if (behind.length === 0) return [];
    const kind = behind.some(({ Release }) => isBeforeOldest(Release))
      ? 'release.too-old'
      : 'release.behind';
    return problemOf(found(kind, { datacenter, groups: behind.map(describeGroup), newest }));
  });
}
