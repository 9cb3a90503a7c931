/** Fields of forms, each with a value and a function that gets the next one. */

import type { ComponentChildren } from 'preact';
import { useId, useRef } from 'preact/hooks';
import type { Right } from '../data/rights.ts';
import { Button, Field } from '../parts/controls.tsx';

interface TextProps {
  readonly label: string;
  readonly value: string | undefined;
  readonly onChange: (value: string) => void;
  readonly placeholder?: string | undefined;
  readonly suggestions?: readonly string[] | undefined;
  readonly disabled?: boolean;
  readonly autofocus?: boolean;
}

/** Browsers are slow with long lists of suggestions. */
const SUGGESTIONS_MAX = 50;

export function TextInput({ label, value = '', onChange, suggestions, ...more }: TextProps) {
  const id = useId();
  const fitting = suggestions?.filter((one) => one.includes(value)).slice(0, SUGGESTIONS_MAX);
  return (
    <>
      <input
        {...more}
        aria-label={label}
        value={value}
        list={suggestions && id}
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
        onInput={(event) => onChange(event.currentTarget.value)}
      />
      {fitting && (
        <datalist id={id}>
          {fitting.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
      )}
    </>
  );
}

export function TextField({ hint, ...input }: TextProps & { readonly hint?: ComponentChildren }) {
  return (
    <Field label={input.label} hint={hint}>
      <TextInput {...input} />
    </Field>
  );
}

interface SelectProps<Value extends string> {
  readonly label: string;
  readonly value: Value;
  readonly choices: readonly (Value | readonly [value: Value, title: string])[];
  readonly onChange: (value: Value) => void;
  readonly disabled?: boolean;
}

export function Select<Value extends string>(props: SelectProps<Value>) {
  const { label, value, onChange, disabled } = props;
  const choices = props.choices.map((one) =>
    typeof one === 'string' ? ([one, one] as const) : one,
  );
  return (
    <select
      aria-label={label}
      value={value}
      disabled={disabled}
      onChange={(event) => onChange(choices[event.currentTarget.selectedIndex]?.[0] ?? value)}
    >
      {choices.map(([one, title]) => (
        <option key={one} value={one}>
          {title}
        </option>
      ))}
    </select>
  );
}

export function SelectField<Value extends string>(props: SelectProps<Value>) {
  return (
    <Field label={props.label}>
      <Select {...props} />
    </Field>
  );
}

interface PickProps {
  readonly label: string;
  readonly choices: readonly string[];
  readonly chosen: readonly string[];
  readonly onChange: (chosen: readonly string[]) => void;
}

/** Any number out of a few. */
export function Toggles({ label, choices, chosen, onChange }: PickProps) {
  const toggle = (one: string) =>
    onChange(chosen.includes(one) ? chosen.filter((other) => other !== one) : [...chosen, one]);
  return (
    <fieldset class="toggles" aria-label={label}>
      {[...new Set([...choices, ...chosen])].map((one) => (
        <button
          key={one}
          type="button"
          aria-pressed={chosen.includes(one)}
          onClick={() => toggle(one)}
        >
          {one}
        </button>
      ))}
    </fieldset>
  );
}

interface FileButtonProps {
  readonly needs?: Right;
  readonly onFile: (bytes: Uint8Array, name: string) => void;
  readonly children: ComponentChildren;
}

export function FileButton({ needs, onFile, children }: FileButtonProps) {
  const input = useRef<HTMLInputElement>(null);
  const read = async (element: HTMLInputElement): Promise<void> => {
    const file = element.files?.[0];
    if (file !== undefined) onFile(new Uint8Array(await file.arrayBuffer()), file.name);
    element.value = '';
  };
  return (
    <>
      <Button icon="upload" needs={needs} onClick={() => input.current?.click()}>
        {children}
      </Button>
      <input ref={input} type="file" hidden onChange={(event) => void read(event.currentTarget)} />
    </>
  );
}

export function download(content: BlobPart, name: string): void {
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  // The browser reads the object after the click has returned.
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
