import { useEffect, useState } from 'preact/hooks';
import { login, sendLogin } from '../data/login.ts';
import { Button, Field } from '../parts/controls.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Command } from '../parts/marks.tsx';
import { Facts } from '../parts/page.tsx';

export function LoginDialog({ onClose }: { readonly onClose: () => void }) {
  const [entered, setEntered] = useState('');
  const [sent, setSent] = useState<string>();
  const { secret, identity, problem } = login.value.context;
  const isChecking = login.value.matches('checking');
  useEffect(() => {
    if (secret === sent && !isChecking) onClose();
  });
  const submit = (): void => {
    if (entered.trim() === '') return;
    sendLogin({ type: 'token.entered', secret: entered.trim() });
    setSent(entered.trim());
  };
  const logOut = (): void => {
    sendLogin({ type: 'logout.asked' });
    onClose();
  };
  return (
    <Dialog
      title={secret === '' ? 'Log in' : 'Your token'}
      onClose={onClose}
      onSubmit={submit}
      actions={
        <>
          {secret !== '' && <Button onClick={logOut}>Log out</Button>}
          <Button submit kind="primary" disabled={isChecking}>
            Log in
          </Button>
        </>
      }
    >
      {identity && (
        <Facts facts={{ Description: identity.Description, Accessor: identity.AccessorID }} />
      )}
      <Field
        label={secret === '' ? 'Token' : 'Another token'}
        hint="Its SecretID. This browser keeps it until you log out."
        problem={problem}
      >
        <input
          type="password"
          autocomplete="off"
          autofocus
          value={entered}
          onInput={(event) => setEntered(event.currentTarget.value)}
        />
      </Field>
      <div class="field">
        <span class="muted">Or log in from a terminal that has the token</span>
        <Command text="mobius ui" />
      </div>
    </Dialog>
  );
}
