/** One node: its services, checks and sessions, and what can be done to it. */

import { NODE_MAINTENANCE_ID } from '../../../../../model/catalog/maintenance.ts';
import { api, type Target } from '../../../../../wire/http/api.ts';
import {
  addressOf,
  type CatalogNode,
  type Check,
  healthOfChecks,
  MEMBER_CHECK,
  type NodeService,
} from '../../data/catalog.ts';
import { useLive, useRead } from '../../data/live.ts';
import { can } from '../../data/rights.ts';
import { settings } from '../../data/settings.ts';
import { byText } from '../../data/words.ts';
import { Checks, pairsOf, Tags } from '../../parts/checks.tsx';
import { Button } from '../../parts/controls.tsx';
import { Status } from '../../parts/marks.tsx';
import { Facts, Page, Section } from '../../parts/page.tsx';
import { Empty, Loaded } from '../../parts/states.tsx';
import { Table } from '../../parts/table.tsx';
import { href, parameter } from '../../shell/address.ts';
import { deregister, endSession, forceLeave, switchMaintenance } from './changes.tsx';

const VERSION = 'consul-version';

interface NodeInfo extends CatalogNode {
  readonly Services: readonly NodeService[] | null;
  readonly Checks: readonly Check[] | null;
}

interface Session {
  readonly ID: string;
  readonly Name: string;
  readonly Behavior: string;
  readonly TTL: string;
}

/** `undefined` for a node without an agent. */
export function memberState(checks: readonly Check[]): 'alive' | 'failed' | undefined {
  const check = checks.find(({ CheckID }) => CheckID === MEMBER_CHECK);
  return check && (check.Status === 'passing' ? 'alive' : 'failed');
}

export function NodeView({ name }: { readonly name: string }) {
  const dc = parameter('dc') || settings.datacenter;
  const live = useLive(
    api('GET /v1/internal/ui/node/{node}', { node: name, dc }) as Target<NodeInfo>,
  );
  return (
    <Page
      title={name}
      trail={[{ title: 'Nodes', href: href(['nodes']) }]}
      note={dc}
      actions={live.value && <Actions node={live.value} dc={dc} />}
    >
      {live.error?.status === 404 ? (
        <Empty icon="nodes" title={`${dc} has no such node`}>
          It has left{settings.acls && ', or your token may not read it'}.{' '}
          <a href={href(['nodes'], { q: name })}>Look in all datacenters</a>
        </Empty>
      ) : (
        <Loaded live={live}>{(node) => <Details node={node} dc={dc} />}</Loaded>
      )}
    </Page>
  );
}

interface NodeProps {
  readonly node: NodeInfo;
  readonly dc: string;
}

function Actions({ node, dc }: NodeProps) {
  const name = node.Node;
  const checks = node.Checks ?? [];
  const state = memberState(checks);
  // These two routes act on the agent that serves the page, and on its gossip pool.
  const isLocal = dc === settings.datacenter;
  const asks = isLocal && can({ resource: 'agent', access: 'read', name });
  const self = useRead(asks ? api('GET /v1/agent/self') : undefined);
  const rests = checks.some(({ CheckID }) => CheckID === NODE_MAINTENANCE_ID);
  const writes = { resource: 'node', access: 'write', name, dc } as const;
  return (
    <>
      {self.value?.Config.NodeName === name && (
        <Button needs={writes} onClick={() => switchMaintenance(name, rests ? 'off' : 'on')}>
          {rests ? 'End maintenance' : 'Begin maintenance'}
        </Button>
      )}
      {isLocal && state === 'failed' && (
        <Button needs={{ resource: 'operator', access: 'write' }} onClick={() => forceLeave(name)}>
          Force out
        </Button>
      )}
      <Button
        icon="trash"
        needs={writes}
        onClick={() => deregister({ name, dc, state, services: node.Services?.length ?? 0 })}
      >
        Deregister
      </Button>
    </>
  );
}

function Details({ node, dc }: NodeProps) {
  const checks = node.Checks ?? [];
  const services = [...(node.Services ?? [])].sort((a, b) => byText(a.ID, b.ID));
  const healthOf = ({ ID }: NodeService) =>
    healthOfChecks(checks.filter(({ ServiceID }) => ServiceID === '' || ServiceID === ID));
  const state = memberState(checks);
  const mayList = state !== undefined && can({ resource: 'operator', access: 'read', dc });
  const members = useRead(
    mayList ? api('GET /v1/operator/federation/members', { dc }) : undefined,
    state,
  );
  const meta = pairsOf(node.Meta).filter((pair) => !pair.startsWith(`${VERSION}=`));
  const wan = node.TaggedAddresses?.['wan'];
  return (
    <>
      <Facts
        facts={{
          Agent: state ? (
            <Status health={state === 'alive' ? 'passing' : 'critical'}>{state}</Status>
          ) : (
            'none'
          ),
          Address: <code>{node.Address}</code>,
          'WAN address': wan && wan !== node.Address && <code>{wan}</code>,
          Release: members.value?.find(
            ({ Node, State }) => Node === node.Node && State !== 'expelled',
          )?.Release,
          "Consul's API": node.Meta?.[VERSION],
          DNS: <code>{`${node.Node}.node.${dc}.${settings.domain}`}</code>,
          ID: node.ID && <code>{node.ID}</code>,
          Meta: meta.length > 0 && (
            <span class="row tight">
              <Tags tags={meta} />
            </span>
          ),
        }}
      />
      <Section title="Services" note={services.length}>
        <Table
          label="Services"
          rows={services}
          rowKey={(service) => service.ID}
          href={({ Service, ID }) =>
            href(['services', Service], { instance: `${node.Node}/${ID}`, in: dc })
          }
          columns={[
            { title: 'Instance', cell: (one) => <Status health={healthOf(one)}>{one.ID}</Status> },
            { title: 'Service', wide: true, cell: (one) => one.Service },
            { title: 'Address', cell: (one) => <code>{addressOf(node, one)}</code> },
            { title: 'Tags', wide: true, cell: (one) => <Tags tags={one.Tags} /> },
          ]}
          empty={<p class="muted">No services.</p>}
        />
      </Section>
      <Section title="Checks" note={checks.length}>
        <Checks checks={checks} place={(check) => check.ServiceID} />
      </Section>
      <Sessions node={node} dc={dc} />
    </>
  );
}

function Sessions({ node: { Node: name }, dc }: NodeProps) {
  const live = useLive<readonly Session[] | null>(
    api('GET /v1/session/node/{node}', { node: name, dc }),
  );
  const end = ({ ID, Behavior }: Session) => (
    <Button
      kind="quiet"
      needs={{ resource: 'session', access: 'write', name, dc }}
      onClick={() => endSession(ID, Behavior, dc)}
    >
      End
    </Button>
  );
  return (
    <Section title="Sessions" note={live.value?.length}>
      <Loaded live={live}>
        {(sessions) => (
          <Table
            label="Sessions"
            rows={[...(sessions ?? [])].sort((a, b) => byText(a.ID, b.ID))}
            rowKey={(session) => session.ID}
            columns={[
              { title: 'Name', cell: (session) => session.Name },
              { title: 'ID', width: '1.5fr', cell: (session) => <code>{session.ID}</code> },
              { title: 'TTL', width: '64px', wide: true, cell: (session) => session.TTL },
              {
                title: 'Its keys are',
                width: '88px',
                wide: true,
                cell: (session) => `${session.Behavior}d`,
              },
              { title: '', width: '52px', align: 'end', cell: end },
            ]}
            empty={<p class="muted">No sessions.</p>}
          />
        )}
      </Loaded>
    </Section>
  );
}
