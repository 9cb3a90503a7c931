/** Dialogs, the one that shows a change before it is made, and the short note after it. */

import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { token } from '../data/client.ts';
import type { Right } from '../data/rights.ts';
import type { ChangeName } from './change-names.ts';
import { Button } from './controls.tsx';
import { AccessEffectNote, CutOffWarning } from './cut-off.tsx';
import { Icon } from './icon.tsx';
import { SameCommand } from './same-command.tsx';
import { Failure } from './states.tsx';

interface DialogProps {
  readonly title: string;
  readonly size?: 'normal' | 'wide' | 'search';
  readonly onClose: () => void;
  /** Called for Enter in a field, and for a button with `submit`. */
  readonly onSubmit?: () => void;
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** It is open as long as it is drawn. An element with `autofocus` gets the focus. */
export function Dialog({
  title,
  size = 'normal',
  onClose,
  onSubmit,
  actions,
  children,
}: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = element.current;
    const opener = document.activeElement;
    dialog?.showModal();
    return () => {
      dialog?.close();
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  return (
    <dialog
      ref={element}
      class={`dialog ${size}`}
      aria-label={title}
      onCancel={(event) => {
        // The file chooser of an input sends this event too.
        if (event.target !== element.current) return;
        event.preventDefault();
        onClose();
      }}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onSubmit?.();
        }}
      >
        <header>
          <h2>{title}</h2>
          <Button kind="quiet" icon="close" label="Close" onClick={onClose} />
        </header>
        <div class="dialog-body">{children}</div>
        {actions && <footer>{actions}</footer>}
      </form>
    </dialog>
  );
}

export interface Change {
  readonly name: ChangeName;
  readonly title: string;
  /** What will change: a sentence, a list, a difference. */
  readonly shown: ComponentChildren;
  /** The same change for a terminal. */
  readonly command: string;
  /** The word on the button. */
  readonly verb: string;
  /** Rights that the button which has opened the dialog could not know of. */
  readonly needs?: readonly Right[];
  readonly danger?: boolean;
  readonly size?: 'normal' | 'wide';
  /** Makes the change. If it rejects, the dialog stays open and shows the error. */
  readonly run: () => Promise<unknown>;
  /** The note that is shown afterwards. */
  readonly done?: string;
}

interface ChangeDialogProps {
  readonly change: Change;
  readonly onClose: (outcome: 'made' | 'cancelled') => void;
}

function ChangeDialog({ change, onClose }: ChangeDialogProps) {
  const [attempt, setAttempt] = useState<'running' | { readonly error: unknown }>();
  const run = (): void => {
    if (attempt === 'running') return;
    setAttempt('running');
    change.run().then(
      () => {
        if (change.done) toast(change.done);
        onClose('made');
      },
      (error: unknown) => setAttempt({ error }),
    );
  };
  const cancel = (): void => onClose('cancelled');
  return (
    <Dialog
      title={change.title}
      size={change.size ?? 'normal'}
      onClose={cancel}
      onSubmit={run}
      actions={
        <>
          <Button onClick={cancel}>Cancel</Button>
          <Button
            submit
            needs={change.needs}
            kind={change.danger ? 'danger' : 'primary'}
            disabled={attempt === 'running'}
          >
            {change.verb}
          </Button>
        </>
      }
    >
      {change.shown}
      <SameCommand of={change.name} text={change.command} />
      {typeof attempt === 'object' && <Failure error={attempt.error} />}
    </Dialog>
  );
}

const proposed = signal<ChangeDialogProps | undefined>();

/** Shows a change, and resolves with whether it was made. */
export function proposeChange(change: Change): Promise<boolean> {
  return new Promise((resolve) => {
    proposed.peek()?.onClose('cancelled');
    proposed.value = {
      change,
      onClose(outcome) {
        if (proposed.peek()?.change === change) proposed.value = undefined;
        resolve(outcome === 'made');
      },
    };
  });
}

interface Toast {
  readonly text: string;
  readonly action: { readonly title: string; readonly run: () => void } | undefined;
}

const shownToast = signal<Toast | undefined>();

/** A short note at the bottom of the page. With an action, such as Undo, it stays longer. */
export function toast(text: string, action?: Toast['action']): void {
  const note = { text, action };
  shownToast.value = note;
  setTimeout(
    () => {
      if (shownToast.peek() === note) shownToast.value = undefined;
    },
    action === undefined ? 4_000 : 20_000,
  );
}

// A change or a note may show what only the former token could read.
token.subscribe(() => {
  proposed.peek()?.onClose('cancelled');
  shownToast.value = undefined;
});

/** Drawn once, by the shell. */
export function Overlays() {
  const note = shownToast.value;
  const act = (): void => {
    shownToast.value = undefined;
    note?.action?.run();
  };
  return (
    <>
      {proposed.value && <ChangeDialog key={proposed.value.change} {...proposed.value} />}
      <div class="toasts" role="status">
        <AccessEffectNote />
        <CutOffWarning />
        {note && (
          <div class="toast">
            <Icon name="check" />
            <span>{note.text}</span>
            {note.action && <Button onClick={act}>{note.action.title}</Button>}
          </div>
        )}
      </div>
    </>
  );
}
