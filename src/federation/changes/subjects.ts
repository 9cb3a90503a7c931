/** What the log of changes follows: for each kind, the present states and their sentences. */

import { shortName } from '../../base/text/short-name.ts';
import { checkSentence } from '../../model/catalog/check-words.ts';
import {
  HEALTH_CRITICAL,
  HEALTH_PASSING,
  HEALTH_WARNING,
} from '../../model/catalog/health-check.ts';
import {
  changedBetween,
  type Member,
  type MembersView,
  type PoolKind,
} from '../../model/cluster/member.ts';
import { checksInState, checksOf } from '../../state/store/read/health.ts';
import { federationStates } from '../../state/store/read/small-tables.ts';
import { gatewayStatuses } from '../status/gateways.ts';
import { linkFinding, localGateways, type StatusSources } from '../status/server-report.ts';
import type { NewChange } from './log.ts';

export interface ChangeSources extends StatusSources {
  members(pool: PoolKind): MembersView | undefined;
}

export interface State extends NewChange {
  /** Unique among the states of its subject. */
  readonly key: string;
  /** A change is logged when this differs. */
  readonly stage: string;
}

export interface Subject {
  /** The states are read again only when one of these values is another. */
  version(): readonly unknown[];
  states(): Iterable<State>;
  /**
   * By key, the states that may have changed since an earlier version; `null` for one that is no
   * longer listed. `undefined`: all must be read.
   */
  since?(version: readonly unknown[]): ReadonlyMap<string, State | null> | undefined;
  /** The change when a state is no longer listed; `null` if that is none. */
  gone(last: State): Pick<NewChange, 'Health' | 'Text'> | null;
}

export function subjectsOf(sources: ChangeSources): readonly Subject[] {
  return [
    leader(sources),
    members(sources, 'lan'),
    members(sources, 'wan'),
    gateways(sources),
    links(sources),
    checks(sources),
  ];
}

const NO_NODE = { Node: '', Service: '' };

function leader({ datacenter: Datacenter, leader: nameOf }: ChangeSources): Subject {
  return {
    version: () => [nameOf()],
    *states() {
      const Name = nameOf();
      if (Name === '') return;
      const common = { ...NO_NODE, Datacenter, Kind: 'leader', Name, key: '', stage: Name };
      yield { ...common, Health: HEALTH_PASSING, Text: `${Name} is the leader of ${Datacenter}.` };
    },
    gone: () => ({ Health: HEALTH_CRITICAL, Text: `${Datacenter} has no leader.` }),
  };
}

const MEMBER_STAGES: Readonly<Record<string, readonly [health: string, words: string]>> = {
  alive: [HEALTH_PASSING, 'is alive'],
  failed: [HEALTH_CRITICAL, 'has failed'],
};

function members(sources: ChangeSources, pool: PoolKind): Subject {
  const stateOf = ({ name, status, tags }: Member): State | null => {
    const Datacenter = tags['dc'] ?? sources.datacenter;
    if (pool === 'wan' && Datacenter === sources.datacenter) return null;
    const Node = pool === 'wan' ? name.slice(0, -Datacenter.length - 1) : name;
    const [Health, stage] = MEMBER_STAGES[status] ?? [HEALTH_WARNING, 'has left'];
    const Text = `${Node} of ${Datacenter} ${stage}.`;
    const Kind = 'member';
    return { Datacenter, Kind, Name: Node, Node, Service: '', Health, Text, key: name, stage };
  };
  return {
    version: () => [sources.members(pool)],
    *states() {
      for (const member of sources.members(pool)?.members.values() ?? []) {
        const state = stateOf(member);
        if (state !== null) yield state;
      }
    },
    since([earlier]) {
      const view = sources.members(pool);
      const names = changedBetween(earlier as MembersView | undefined, view);
      if (names === undefined) return undefined;
      const states = new Map<string, State | null>();
      for (const name of names) {
        const member = view?.members.get(name);
        states.set(name, member === undefined ? null : stateOf(member));
      }
      return states;
    },
    gone: () => null,
  };
}

/** The local gateways from the catalog, the others from their federation states. */
function gateways(sources: ChangeSources): Subject {
  const { datacenter, store, dials } = sources;
  const refusals = () => (sources.leading() ? dials.refusals : undefined);
  const known = () => federationStates(store.view()).result;
  return {
    version: () => [store.view(), [...(refusals()?.keys() ?? [])].join()],
    *states() {
      const remote = known().filter((state) => state.Datacenter !== datacenter);
      const own = { Datacenter: datacenter, MeshGateways: localGateways(sources) };
      for (const { Datacenter, MeshGateways } of [own, ...remote]) {
        const refused = Datacenter === datacenter ? refusals() : undefined;
        for (const one of gatewayStatuses(Datacenter, MeshGateways ?? [], refused)) {
          const { ID, Node, Health, Fault } = one;
          const Name = shortName(ID);
          const Text =
            Fault?.Cause ?? `The gateway ${Name} on ${shortName(Node)} of ${Datacenter} is up.`;
          const about = { Datacenter, Kind: 'gateway', Name, Node, Service: '' };
          yield { ...about, Health, Text, key: `${Datacenter} ${Node} ${ID}`, stage: Health };
        }
      }
    },
    gone: ({ Name, Node, Datacenter }) => ({
      Health: HEALTH_WARNING,
      Text: `The gateway ${Name} on ${shortName(Node)} of ${Datacenter} is no longer registered.`,
    }),
  };
}

function links({ datacenter: Datacenter, links: view }: ChangeSources): Subject {
  return {
    version: () => [view()],
    *states() {
      for (const [Name, link] of view()) {
        if (link.state === 'unknown') continue;
        const { Health, Fault } = linkFinding(Datacenter, link);
        const Text = Fault?.Cause ?? `${Datacenter} reaches ${Name}.`;
        const about = { ...NO_NODE, Datacenter, Kind: 'link', Name };
        yield { ...about, Health, Text, key: Name, stage: link.state };
      }
    },
    gone: ({ Name }) => ({ Health: HEALTH_WARNING, Text: `${Datacenter} has no link to ${Name}.` }),
  };
}

/** Only checks that do not pass are read. That of gossip is left to the members. */
function checks({ datacenter: Datacenter, store }: ChangeSources): Subject {
  const failing = (status: string) => checksInState(store.view(), status);
  return {
    version: () => [failing(HEALTH_CRITICAL).index],
    *states() {
      for (const { result } of [failing(HEALTH_CRITICAL), failing(HEALTH_WARNING)]) {
        for (const check of result) {
          const { Node, CheckID, ServiceID, ServiceName: Service, Status: Health } = check;
          if (CheckID === 'serfHealth') continue;
          const about = {
            Datacenter,
            Kind: 'health',
            Name: shortName(Service || Node),
            Node,
            Service,
          };
          const key = JSON.stringify([ServiceID, CheckID, Node]);
          yield { ...about, Health, Text: checkSentence(check, Health), key, stage: Health };
        }
      }
    },
    gone({ key, Node, Text, stage }) {
      const [serviceId = '', checkId]: readonly string[] = JSON.parse(key);
      const check = checksOf(store.view(), Node, serviceId).find((one) => one.CheckID === checkId);
      const now = check === undefined ? 'no longer registered' : HEALTH_PASSING;
      return { Health: HEALTH_PASSING, Text: `${Text.slice(0, -`${stage}.`.length)}${now}.` };
    },
  };
}
