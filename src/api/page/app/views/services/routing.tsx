/** The discovery chain of a service as a tree: routes, splits, targets and their failover. */

import type { ComponentChildren } from 'preact';
import { type Target as ApiTarget, api } from '../../../../../wire/http/api.ts';
import { useLive } from '../../data/live.ts';
import { Icon } from '../../parts/icon.tsx';
import { Section } from '../../parts/page.tsx';
import { href } from '../../shell/address.ts';

interface Condition {
  readonly Name: string;
  readonly Present?: boolean;
  readonly Invert?: boolean;
  readonly Exact?: string;
  readonly Prefix?: string;
  readonly Suffix?: string;
  readonly Regex?: string;
}

interface HttpMatch {
  readonly PathExact?: string;
  readonly PathPrefix?: string;
  readonly PathRegex?: string;
  readonly Methods?: readonly string[];
  readonly Header?: readonly Condition[];
  readonly QueryParam?: readonly Condition[];
}

interface ChainNode {
  readonly Routes?: readonly { Definition?: { Match?: { HTTP?: HttpMatch } }; NextNode: string }[];
  readonly Splits?: readonly { Weight?: number; NextNode: string }[];
  readonly Resolver?: {
    Default?: boolean;
    Target: string;
    Failover?: { Targets: readonly string[] };
  };
}

interface Chain {
  readonly Protocol: string;
  readonly StartNode: string;
  readonly Nodes: Readonly<Record<string, ChainNode>>;
  readonly Targets: Readonly<
    Record<string, { Service: string; ServiceSubset?: string; Datacenter: string }>
  >;
}

export function Routing({ name, dc }: { readonly name: string; readonly dc: string }) {
  const path = api('GET /v1/discovery-chain/{service}', { service: name, dc });
  const chain = useLive(path as ApiTarget<{ Chain: Chain }>).value?.Chain;
  if (chain === undefined) return null;
  const first = chain.Nodes[chain.StartNode]?.Resolver;
  // A redirect leads to the default resolver of another service.
  if (first?.Default && chain.Targets[first.Target]?.Service === name) return null;
  return (
    <Section title="Routing" note={`${chain.Protocol}, for callers in ${dc}`}>
      <div class="routing" tabIndex={0}>
        <Step text={name}>
          <Next chain={chain} at={chain.StartNode} />
        </Step>
      </div>
    </Section>
  );
}

function Step({ text, children }: { readonly text: string; readonly children: ComponentChildren }) {
  return (
    <>
      <code class="step">{text}</code>
      <ul>{children}</ul>
    </>
  );
}

function Next({ chain, at }: { readonly chain: Chain; readonly at: string }) {
  const { Routes = [], Splits = [], Resolver } = chain.Nodes[at] ?? {};
  const branches = [
    ...Routes.map(
      (route) => [matchText(route.Definition?.Match?.HTTP ?? {}), route.NextNode] as const,
    ),
    ...Splits.map((split) => [`${split.Weight ?? 0} %`, split.NextNode] as const),
  ];
  return (
    <>
      {branches.map(([text, next]) => (
        <li key={text + next}>
          <Step text={text}>
            <Next chain={chain} at={next} />
          </Step>
        </li>
      ))}
      {Resolver && (
        <li>
          <Target chain={chain} id={Resolver.Target} />
          {Resolver.Failover?.Targets.map((id) => (
            <span key={id} class="failover">
              <small class="muted">else</small>
              <Target chain={chain} id={id} />
            </span>
          ))}
        </li>
      )}
    </>
  );
}

function Target({ chain, id }: { readonly chain: Chain; readonly id: string }) {
  const { Service = id, ServiceSubset, Datacenter } = chain.Targets[id] ?? {};
  return (
    <a class="step target" href={href(['services', Service], { dc: Datacenter })}>
      <Icon name="services" />
      {Service}
      <small class="muted">{[ServiceSubset, Datacenter].filter(Boolean).join(' in ')}</small>
    </a>
  );
}

function matchText({
  PathExact,
  PathPrefix,
  PathRegex,
  Methods,
  Header = [],
  QueryParam = [],
}: HttpMatch): string {
  const words = [
    Methods?.join('|'),
    PathExact ?? (PathRegex ? `~ ${PathRegex}` : PathPrefix && `${PathPrefix}*`),
    ...Header.map(conditionText),
    ...QueryParam.map((one) => `?${conditionText(one)}`),
  ];
  return words.filter(Boolean).join(' ') || '/*';
}

function conditionText({ Name, Invert, Exact, Prefix, Suffix, Regex }: Condition): string {
  const value = Exact ?? (Prefix ? `${Prefix}*` : Suffix && `*${Suffix}`);
  return `${Invert ? 'not ' : ''}${Name}${Regex ? `~${Regex}` : value ? `=${value}` : ''}`;
}
