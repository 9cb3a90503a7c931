/**
 * Regular expressions by which Envoy extracts tags such as `consul.destination.service` from the
 * names of its statistics, which contain cluster names. Dashboards made for Consul use these tags.
 */

export type StatsTag =
  | { readonly tag_name: string; readonly regex: string }
  | { readonly tag_name: string; readonly fixed_value: string };

/** The parts of a cluster name, in order: `[hash~][subset.]service.namespace.…`. */
const PARTS = [
  ['custom_hash', '(?:[^.]+~)?', '(?:([^.]+)~)?'],
  ['service_subset', '(?:[^.]+\\.)?', '(?:([^.]+)\\.)?'],
  ['service', '[^.]+\\.', '([^.]+)\\.'],
  ['namespace', '[^.]+\\.', '([^.]+)\\.'],
  ['partition', '(?:[^.]+\\.)?', '(?:([^.]+)\\.)?'],
  ['datacenter', '[^.]+\\.', '([^.]+)\\.'],
  ['routing_type', '[^.]+\\.', '([^.]+)\\.'],
  ['trust_domain', '[^.]+\\.', '([^.]+)\\.'],
] as const;

type Part = (typeof PARTS)[number][0];

/** Only cluster names inside the mesh have a datacenter, and a partition before it. */
const INSIDE = 'internal[^.]*\\.';
const NEEDS_INSIDE: readonly string[] = ['partition', 'datacenter'];

const END = 'consul\\.';

/** Matches one part. Envoy removes the text of the outer group from the name of the statistic. */
function partPattern(wanted: Part): string {
  return PARTS.map(([part, plain, captured]) => {
    if (part === wanted) return captured;
    return part === 'routing_type' && NEEDS_INSIDE.includes(wanted) ? INSIDE : plain;
  }).join('');
}

/** Matches all parts up to `last` as one text. */
function joinedPattern(last: Part): string {
  const at = PARTS.findIndex(([part]) => part === last);
  const plain = PARTS.map(([, pattern]) => pattern);
  const inner = plain
    .slice(0, at + 1)
    .join('')
    .replace(/\\\.$/, '');
  return `(${inner})\\.${plain.slice(at + 1).join('')}`;
}

function clusterTags(prefix: string, tag: (part: string) => string): readonly StatsTag[] {
  const whole = (pattern: string): string => `^cluster\\.${prefix}(${pattern}${END})`;
  return [
    ...PARTS.map(([part]) => ({ tag_name: tag(part), regex: whole(partPattern(part)) })),
    { tag_name: tag('target'), regex: whole(joinedPattern('datacenter')) },
    { tag_name: tag('full_target'), regex: whole(joinedPattern('trust_domain')) },
  ];
}

/** Match `upstream.<service>.[namespace.][partition.]<datacenter>.` in the names of listeners. */
const UPSTREAM_TAGS: readonly StatsTag[] = [
  {
    tag_name: 'consul.upstream.service',
    regex: '^(?:tcp|http)\\.upstream(?:_peered)?\\.(([^.]+)(?:\\.[^.]+)?(?:\\.[^.]+)?\\.[^.]+\\.)',
  },
  {
    tag_name: 'consul.upstream.datacenter',
    regex: '^(?:tcp|http)\\.upstream\\.([^.]+(?:\\.[^.]+)?(?:\\.[^.]+)?\\.([^.]+)\\.)',
  },
  {
    tag_name: 'consul.upstream.namespace',
    regex: '^(?:tcp|http)\\.upstream(?:_peered)?\\.([^.]+(?:\\.([^.]+))?(?:\\.[^.]+)?\\.[^.]+\\.)',
  },
  {
    tag_name: 'consul.upstream.partition',
    regex: '^(?:tcp|http)\\.upstream\\.([^.]+(?:\\.[^.]+)?(?:\\.([^.]+))?\\.[^.]+\\.)',
  },
];

/** Tag names from before Consul 1.9; `-omit-deprecated-tags` leaves them out. */
export const OLD_TAGS: readonly StatsTag[] = clusterTags('', (part) => `consul.${part}`).filter(
  ({ tag_name }) => tag_name !== 'consul.partition',
);

export const DESTINATION_TAGS: readonly StatsTag[] = [
  ...clusterTags('(?:passthrough~)?', (part) => `consul.destination.${part}`),
  ...UPSTREAM_TAGS,
];

/** Tags with the same value for all statistics of one proxy. */
export function sourceTags(service: string, datacenter: string): readonly StatsTag[] {
  return [
    { tag_name: 'local_cluster', fixed_value: service },
    { tag_name: 'consul.source.service', fixed_value: service },
    { tag_name: 'consul.source.namespace', fixed_value: 'default' },
    { tag_name: 'consul.source.partition', fixed_value: 'default' },
    { tag_name: 'consul.source.datacenter', fixed_value: datacenter },
  ];
}
