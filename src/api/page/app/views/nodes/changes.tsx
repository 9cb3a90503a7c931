/** The changes that can be made to a node. Each is shown first. */

import { counted } from '../../../../../base/text/counted.ts';
import { api } from '../../../../../wire/http/api.ts';
import { call, send } from '../../data/client.ts';
import { command, curlPut } from '../../editor/command.ts';
import { proposeChange } from '../../parts/dialog.tsx';
import { Notice } from '../../parts/states.tsx';
import { go, href } from '../../shell/address.ts';

export function switchMaintenance(name: string, to: 'on' | 'off'): void {
  const isOn = to === 'on';
  void proposeChange({
    name: 'switch-maintenance',
    title: `${isOn ? 'Begin' : 'End'} maintenance of ${name}`,
    shown: (
      <p>
        {isOn
          ? 'All its services become critical, and leave the answers of DNS and the mesh. They keep running.'
          : 'Its services return to the answers of DNS and the mesh, if their checks pass.'}
      </p>
    ),
    command: command('maint', { enable: isOn, disable: !isOn }),
    verb: isOn ? 'Begin' : 'End',
    danger: isOn,
    run: () => send('PUT /v1/agent/maintenance', { enable: String(isOn) }),
    done: `Maintenance has ${isOn ? 'begun' : 'ended'}.`,
  });
}

export function forceLeave(name: string): void {
  void proposeChange({
    name: 'force-leave-node',
    title: `Force ${name} out`,
    shown: (
      <p>
        The other agents stop trying to reach it, and it leaves the catalog with its services. If it
        starts again, it joins as before.
      </p>
    ),
    command: command('force-leave', {}, name),
    verb: 'Force out',
    danger: true,
    run: () => send('PUT /v1/agent/force-leave/{node}', { node: name }),
    done: `${name} is forced out.`,
  });
}

interface Registered {
  readonly name: string;
  readonly dc: string;
  readonly state: 'alive' | 'failed' | undefined;
  readonly services: number;
}

export function deregister({ name, dc, state, services }: Registered): void {
  const json = { Datacenter: dc, Node: name };
  void proposeChange({
    name: 'deregister-node',
    title: `Deregister ${name}`,
    shown: (
      <>
        <p>
          The node leaves the catalog of {dc}, with {counted(services, 'service')}, its checks and
          its sessions.
        </p>
        {state !== undefined && (
          <Notice tone="warning">
            {state === 'alive'
              ? 'Its agent is alive, and will register it again. To remove it for good, run "mobius leave" there.'
              : 'Gossip still knows its agent, so the leader will register it again. To remove it for good, force it out.'}
          </Notice>
        )}
      </>
    ),
    command: curlPut('/v1/catalog/deregister', JSON.stringify(json)),
    verb: 'Deregister',
    danger: true,
    run: () => send('PUT /v1/catalog/deregister', {}, { json }),
    done: `${name} is deregistered.`,
  }).then((isMade) => isMade && go(href(['nodes'])));
}

export function endSession(id: string, behavior: string, dc: string): void {
  const path = api('PUT /v1/session/destroy/{id}', { id, dc });
  void proposeChange({
    name: 'end-session',
    title: 'End the session',
    shown: <p>The keys that it has locked are {behavior === 'delete' ? 'deleted' : 'released'}.</p>,
    command: curlPut(path, ''),
    verb: 'End the session',
    danger: true,
    run: () => call('PUT', path),
    done: 'The session has ended.',
  });
}
