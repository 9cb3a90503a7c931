/** Draws the same call of many sites once. A site whose call fares differently keeps its own arrow. */

import type { Arrow, End } from './graph.ts';

/** Fewer are easier to read one by one. */
const GROUP_MIN = 3;

function siteOf({ from, to }: Arrow): string {
  return from.peer || to.peer;
}

/** The verdict of an arrow, with words in place of the name of its site. */
function generalize(arrow: Arrow): string {
  return arrow.text.replace(/[\w-]+/g, (word) => (word === siteOf(arrow) ? 'each site' : word));
}

/** The order stays: a group stands where its first arrow stood. */
export function joinSiteArrows(arrows: readonly Arrow[]): readonly Arrow[] {
  const groups = new Map<string, Arrow[]>();
  for (const arrow of arrows) {
    const { from, to, verdict } = arrow;
    const hasOneSite = (from.peer === '') !== (to.peer === '');
    const key = hasOneSite
      ? JSON.stringify([from.name, to.name, from.peer === '', verdict, generalize(arrow)])
      : arrow.id;
    groups.set(key, [...(groups.get(key) ?? []), arrow]);
  }
  // Two groups of one size are the same box only if they have the same sites.
  const labels = new Map<string, string>();
  const labelSites = (sites: readonly string[]): string => {
    const plain = `${sites.length} sites`;
    const taken = [...labels.values()].filter((label) => label.startsWith(plain)).length;
    const label = labels.get(sites.join()) ?? (taken === 0 ? plain : `${plain} (${taken + 1})`);
    labels.set(sites.join(), label);
    return label;
  };
  return [...groups].flatMap(([id, group]): readonly Arrow[] => {
    const [first] = group;
    if (first === undefined || group.length < GROUP_MIN) return group;
    const sites = group.map(siteOf).sort();
    const peer = labelSites(sites);
    const widen = (end: End): End =>
      end.peer === '' ? end : { id: `${end.name}@${peer}`, name: end.name, peer };
    const counts = group.flatMap(({ connections }) => connections ?? []);
    const joined = {
      id,
      sites,
      from: widen(first.from),
      to: widen(first.to),
      verdict: first.verdict,
      text: generalize(first),
      problems: group.flatMap(({ problems }) => problems),
      rows: group.flatMap(({ rows }) => rows),
      connections: counts.length > 0 ? counts.reduce((sum, count) => sum + count) : undefined,
      refused: group.reduce((sum, { refused }) => sum + refused, 0),
    };
    return [joined];
  });
}
