/** Makes an invitation and shows the command for the new host, or revokes one. */

import { useState } from 'preact/hooks';
import { blank } from '../../../../../base/shell/command.ts';
import { listPrefixesFor } from '../../../../../model/kv/share-patterns.ts';
import { api, type ReplyOf } from '../../../../../wire/http/api.ts';
import { send } from '../../data/client.ts';
import { useDatacenters, useLive } from '../../data/live.ts';
import { settings } from '../../data/settings.ts';
import { command } from '../../editor/command.ts';
import { Select, TextField } from '../../editor/fields.tsx';
import { useAttempt } from '../../editor/use-attempt.ts';
import { Button, Field } from '../../parts/controls.tsx';
import { Dialog, proposeChange } from '../../parts/dialog.tsx';
import { Command, Remaining } from '../../parts/marks.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure, Notice } from '../../parts/states.tsx';
import { parameter } from '../../shell/address.ts';
import { type Invitation, isNodeRole } from './rows.ts';

type Invited = ReplyOf<'PUT /v1/operator/federation/invitations'>;

const KINDS = [
  ['site', 'An untrusted site, which gets no secret'],
  ['datacenter', 'A trusted datacenter, which holds every token'],
  ['server', 'Another server of a datacenter'],
  ['client', 'A client agent of a datacenter'],
] as const;
const LIVES = [
  ['1h', '1 hour'],
  ['24h', '1 day'],
  ['168h', '7 days'],
] as const;

interface InviteProps {
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function InviteDialog({ onChange, onClose }: InviteProps) {
  const [kind, setKind] = useState<string>('site');
  const [typed, setTyped] = useState('');
  const [ttl, setTtl] = useState<string>('1h');
  const [chosen, setChosen] = useState(parameter('dc') || settings.datacenter);
  const datacenters = useDatacenters();
  const isNode = isNodeRole(kind);
  const [name, dc] = [typed.trim(), isNode ? chosen : ''];
  const attempt = useAttempt(
    () =>
      send('PUT /v1/operator/federation/invitations', { kind, name, ttl, dc }).finally(onChange),
    [kind, name, ttl, dc],
  );
  if (attempt.value)
    return <Made invited={attempt.value} dc={dc} onChange={onChange} onClose={onClose} />;
  const flags = {
    trusted: kind === 'datacenter',
    untrusted: kind === 'site',
    server: kind === 'server',
    client: kind === 'client',
    datacenter: dc,
    ttl: ttl !== '1h' && ttl,
  };
  return (
    <Dialog
      title="Invite a machine"
      onClose={onClose}
      onSubmit={attempt.run}
      actions={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button submit kind="primary" disabled={name === '' || attempt.isRunning}>
            Make the invitation
          </Button>
        </>
      }
    >
      <Field label="It joins as">
        <Select label="It joins as" value={kind} choices={KINDS} onChange={setKind} />
      </Field>
      <div class="form-row">
        <TextField
          label={`Name of the ${isNode ? 'node' : kind}`}
          value={typed}
          onChange={setTyped}
          autofocus
        />
        {isNode && (
          <Field label="Datacenter">
            <Select label="Datacenter" value={chosen} choices={datacenters} onChange={setChosen} />
          </Field>
        )}
        <Field label="Valid for">
          <Select label="Valid for" value={ttl} choices={LIVES} onChange={setTtl} />
        </Field>
      </div>
      {kind !== 'client' && kind !== 'site' && (
        <p class="muted">
          An invited datacenter or server can read every token. Invite only hosts that you trust as
          much as this one.
        </p>
      )}
      {name !== '' && <Effects kind={kind} name={name.toLowerCase()} dc={dc} />}
      <SameCommand
        of="invite-machine"
        text={command('federation invite', flags, name || blank('NAME'))}
      />
      {attempt.error !== undefined && <Failure error={attempt.error} />}
    </Dialog>
  );
}

/** What an invitation for this name does besides admitting a host. */
function Effects({ kind, name, dc }: Readonly<Record<'kind' | 'name' | 'dc', string>>) {
  const issuer = dc || settings.primary;
  const earlier = useLive(api('GET /v1/operator/federation/invitations', { dc: issuer }));
  const shares = useLive(
    kind === 'site' ? api('GET /v1/operator/kv-shares', { dc: issuer }) : undefined,
  );
  const open = earlier.value?.find(({ Name, State }) => Name === name && State === 'open');
  const prefixes = listPrefixesFor(shares.value?.Shared ?? [], name);
  const effects = [
    open && `The earlier invitation ${open.ID} for ${name} will be revoked.`,
    earlier.error &&
      `Whether this revokes an earlier invitation is not known: ${earlier.error.message}`,
    prefixes.length > 0 && `It will get the keys that are shared with it: ${prefixes.join(', ')}`,
    shares.error && `Which shared keys it will get is not known: ${shares.error.message}`,
  ];
  return effects.map(
    (text) =>
      text && (
        <Notice key={text} tone="warning">
          {text}
        </Notice>
      ),
  );
}

function Made({
  invited,
  dc,
  onChange,
  onClose,
}: InviteProps & { readonly invited: Invited; readonly dc: string }) {
  const { ID, Kind, Name, Invitation: join, ExpiresAt } = invited;
  const [isReachable, setReachable] = useState(false);
  const { value } = useLive(api('GET /v1/operator/federation/invitations', { dc }));
  const now = value?.find((one) => one.ID === ID);
  const close = (): void => {
    onChange();
    onClose();
  };
  const start = command('start', {
    join,
    address: Kind !== 'site' && blank('IP'),
    'wan-address': isReachable && blank('HOST:8443'),
  });
  return (
    <Dialog
      title={`Invitation for ${Name}`}
      onClose={close}
      actions={<Button onClick={close}>Done</Button>}
    >
      <p>
        Run this on the new host{Kind !== 'site' && ', with its own address for IP'}. The invitation
        works once, and is not shown again. Keep it secret.
      </p>
      <Command text={start} />
      {Kind === 'datacenter' && (
        <label class="option">
          <input
            type="checkbox"
            checked={isReachable}
            onChange={(event) => setReachable(event.currentTarget.checked)}
          />
          Others can reach it at an open port; otherwise it only dials out
        </label>
      )}
      {now?.State === 'used' ? (
        <Notice tone="passing">{now.UsedBy} has used the invitation.</Notice>
      ) : now === undefined || now.State === 'open' ? (
        <Notice>
          Waiting for the host. The invitation expires in <Remaining until={ExpiresAt} />.
        </Notice>
      ) : (
        <Notice tone="warning">The invitation is {now.State}.</Notice>
      )}
    </Dialog>
  );
}

export function revoke({ ID, Kind, Name }: Invitation, dc: string): Promise<boolean> {
  return proposeChange({
    name: 'revoke-invitation',
    title: `Revoke the invitation of ${Name}`,
    shown: (
      <p>
        No host can join with it as the {Kind} {Name} any more.
      </p>
    ),
    command: command('federation revoke', { datacenter: dc }, ID),
    verb: 'Revoke',
    danger: true,
    run: () => send('DELETE /v1/operator/federation/invitations', { id: ID, dc }),
    done: 'The invitation is revoked.',
  });
}
