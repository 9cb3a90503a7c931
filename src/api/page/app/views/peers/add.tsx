/** Begins a peering: makes a token for the other cluster, or uses one that it has made. */

import { useState } from 'preact/hooks';
import { blank } from '../../../../../base/shell/command.ts';
import { isUnknownMethod } from '../../../../../rpc/unknown-method.ts';
import { messageOf, send } from '../../data/client.ts';
import { settings } from '../../data/settings.ts';
import { command, withInput } from '../../editor/command.ts';
import { TextField } from '../../editor/fields.tsx';
import { useAttempt } from '../../editor/use-attempt.ts';
import { Button } from '../../parts/controls.tsx';
import { Dialog } from '../../parts/dialog.tsx';
import { Command } from '../../parts/marks.tsx';
import { SameCommand } from '../../parts/same-command.tsx';
import { Failure, Notice } from '../../parts/states.tsx';
import { go, href } from '../../shell/address.ts';

/** Servers of Consul note no deletions. */
function hasLeftExports(name: string): Promise<boolean> {
  return send('GET /v1/internal/peering/inheritance', { name }).catch((error: unknown) => {
    if (isUnknownMethod(messageOf(error))) return false;
    throw error;
  });
}

export function AddPeerDialog({ onClose }: { readonly onClose: () => void }) {
  const [typed, setTyped] = useState('');
  const [pasted, setPasted] = useState('');
  // A mail program may have broken the token into lines.
  const [PeerName, PeeringToken] = [typed.trim(), pasted.replace(/\s/g, '')];
  // The name of which the operator has been told that it has the exports of a deleted peer.
  const [warnedOf, setWarnedOf] = useState<string>();
  const inherit = warnedOf === PeerName;
  const attempt = useAttempt(async () => {
    if (!inherit && (await hasLeftExports(PeerName))) {
      setWarnedOf(PeerName);
      return undefined;
    }
    if (PeeringToken === '') return send('POST /v1/peering/token', {}, { json: { PeerName } });
    await send('POST /v1/peering/establish', {}, { json: { PeerName, PeeringToken } });
    go(href(['peers', PeerName]));
    return undefined;
  }, [PeerName, PeeringToken]);
  const establish = (name: Parameters<typeof command>[2], inherit = false) =>
    command('peering establish', { name, 'peering-token': '-', inherit });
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
            {inherit && ' anyway'}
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
      {inherit && (
        <Notice tone="warning">
          A deleted peer has had this name. The new one would get its exports and intentions. Choose
          another name unless it may have them.
        </Notice>
      )}
      <SameCommand
        of="add-peer"
        text={
          PeeringToken === ''
            ? command('peering generate-token', { name, inherit })
            : establish(name, inherit)
        }
      />
      {attempt.error !== undefined && <Failure error={attempt.error} />}
    </Dialog>
  );
}
