/** Begins a peering: makes a token for the other cluster, or uses one that it has made. */

import { useState } from 'preact/hooks';
import { blank } from '../../../../../base/shell/command.ts';
import { send } from '../../data/client.ts';
import { settings } from '../../data/settings.ts';
import { command, withInput } from '../../editor/command.ts';
import { TextField } from '../../editor/fields.tsx';
import { useAttempt } from '../../editor/use-attempt.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog } from '../../parts/dialog.tsx';
import { Command } from '../../parts/marks.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure } from '../../parts/states.tsx';
import { go, href } from '../../shell/address.ts';

export function AddPeerDialog({ onClose }: { readonly onClose: () => void }) {
  const [typed, setTyped] = useState('');
  const [pasted, setPasted] = useState('');
  // A mail program may have broken the token into lines.
  const [PeerName, PeeringToken] = [typed.trim(), pasted.replace(/\s/g, '')];
  const attempt = useAttempt(async () => {
    if (PeeringToken === '') return send('POST /v1/peering/token', {}, { json: { PeerName } });
    await send('POST /v1/peering/establish', {}, { json: { PeerName, PeeringToken } });
    go(href(['peers', PeerName]));
    return undefined;
  }, [PeerName, PeeringToken]);
  const establish = (name: Parameters<typeof command>[2]) =>
    command('peering establish', { name, 'peering-token': '-' });
  if (attempt.value) {
    return (
      <Dialog
        title={`Token for ${PeerName}`}
        onClose={onClose}
        actions={<Button onClick={onClose}>Done</Button>}
      >
        <p>
          Give this command to the operator of {PeerName}. The token works once, and is not shown
          again. Keep it secret.
        </p>
        <div class="long-command">
          <Command text={withInput(establish(settings.datacenter), attempt.value.PeeringToken)} />
        </div>
      </Dialog>
    );
  }
  const name = PeerName || blank('NAME');
  return (
    <Dialog
      title={`Add a peer of ${settings.datacenter}`}
      onClose={onClose}
      onSubmit={attempt.run}
      actions={
        <>
          <Button onClick={onClose}>Cancel</Button>
          <Button submit kind="primary" disabled={PeerName === '' || attempt.isRunning}>
            {PeeringToken === '' ? 'Make a token' : 'Connect'}
          </Button>
        </>
      }
    >
      <TextField label="Your name for the peer" value={typed} onChange={setTyped} autofocus />
      <TextField
        label="Its token"
        hint="Leave this empty to make a token, with which the peer connects to you."
        value={pasted}
        onChange={setPasted}
      />
      <SameCommand
        of="add-peer"
        text={PeeringToken === '' ? command('peering generate-token', { name }) : establish(name)}
      />
      {attempt.error !== undefined && <Failure error={attempt.error} />}
    </Dialog>
  );
}
