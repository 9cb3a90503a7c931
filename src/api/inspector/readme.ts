/** Generates the diagram of the route table in the README, between two markers. */

import { mermaidOf } from './mermaid.ts';
import type { RouteLine } from './stream.ts';

const BEGIN = '<!-- routes: made by `npm run readme` -->';
/** The routes that explain how a server works; `mobius routes` lists all. */
const DRAWN: ReadonlySet<string> = new Set([
  'gossip.lan → rpc-router',
  'gossip.lan → member-reconciler',
  'gossip.wan → wanfed-transport',
  'wanfed-transport → gossip.wan',
  'alpn-listener → wanfed-transport',
  'alpn-listener → raft',
  'consensus → raft',
  'raft → fsm',
  'raft → leader-duties',
  'retry-join.primary-gateways → gateway-locator',
  'gateway-locator → retry-join.wan',
  'federation-replicator → gateway-locator',
  'gateway-locator → wanfed-transport',
  'gateway-locator → links',
  'links → rpc-router',
  'links → federation-replicator',
  'links → federation-anti-entropy',
  'agent → federation-replicator',
  'agent → federation-anti-entropy',
  'http → local-services',
]);

const END = '<!-- /routes -->';

/** Returns the README with an up-to-date diagram. Throws if the markers are missing. */
export function withRoutes(readme: string, routes: readonly RouteLine[]): string {
  const begin = readme.indexOf(BEGIN);
  const end = readme.indexOf(END);
  if (begin < 0 || end < begin) throw new Error(`README.md needs ${BEGIN} and ${END}`);
  const diagram = `\n\n\`\`\`mermaid\n${mermaidOf(routes.filter(({ from, to }) => DRAWN.has(`${from} → ${to}`)))}\n\`\`\`\n\n`;
  return readme.slice(0, begin + BEGIN.length) + diagram + readme.slice(end);
}
