/** `operate/TAB`: raft, gossip keys, the log, snapshots and the inspector. */

import './operate.css';
import type { FunctionComponent } from 'preact';
import { settings } from '../../data/settings.ts';
import { DatacenterFilter } from '../../parts/controls.tsx';
import { Page, Tabs } from '../../parts/page.tsx';
import { Empty } from '../../parts/states.tsx';
import { href, parameter, place } from '../../shell/address.ts';
import { GossipKeys } from './gossip-keys.tsx';
import { Log, LogTools } from './log.tsx';
import { Servers } from './servers.tsx';
import { Snapshots } from './snapshots.tsx';

interface Tab {
  readonly id: string;
  readonly title: string;
  readonly layout: 'list' | 'text';
  readonly Content: FunctionComponent;
  readonly Tools?: FunctionComponent;
}

const SERVERS: Tab = {
  id: '',
  title: 'Servers',
  layout: 'text',
  Content: Servers,
  Tools: DatacenterFilter,
};
const TABS: readonly Tab[] = [
  SERVERS,
  { id: 'gossip', title: 'Gossip keys', layout: 'text', Content: GossipKeys },
  { id: 'log', title: 'Log', layout: 'list', Content: Log, Tools: LogTools },
  { id: 'snapshots', title: 'Snapshots', layout: 'text', Content: Snapshots },
  { id: 'inspector', title: 'Inspector', layout: 'text', Content: Inspector },
];

export function View() {
  const tab = TABS.find(({ id }) => id === place.value.rest[0]) ?? SERVERS;
  const tabs = TABS.map(({ id, title }) => ({
    title,
    href: href(['operate', id], { dc: parameter('dc') }),
    current: id === tab.id,
  }));
  return (
    <Page
      title="Operate"
      layout={tab.layout}
      tools={
        <>
          <Tabs label="Operate" tabs={tabs} />
          {tab.Tools && <span class="push" />}
          {tab.Tools && <tab.Tools />}
        </>
      }
    >
      <tab.Content />
    </Page>
  );
}

function Inspector() {
  const purpose =
    'The inspector shows the actors of this agent, their statecharts and their messages, live.';
  if (settings.inspector === '') {
    return (
      <Empty
        icon="operate"
        title="This agent runs without the inspector"
        command="mobius start -inspect"
      >
        {purpose} Add <code>-inspect</code> to the command that starts the agent.
      </Empty>
    );
  }
  return (
    <Empty icon="operate" title="Inspector">
      <p>
        {purpose} It listens at <code>{settings.inspector}</code> on the agent's machine. Open the
        whole address that the agent has printed at its start, which ends in a secret.
      </p>
    </Empty>
  );
}
