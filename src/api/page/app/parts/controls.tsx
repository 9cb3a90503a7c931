/** Buttons, fields and filters. */

import type { ComponentChildren } from 'preact';
import {
  PLACE_KINDS,
  type Place,
  placesOfClient,
} from '../../../../model/federation/place-kinds.ts';
import { useDatacenters, usePlaces } from '../data/live.ts';
import { can, type Right, rightText } from '../data/rights.ts';
import { parameter, setParameters } from '../shell/address.ts';
import { Icon, type IconName } from './icon.tsx';

interface ButtonProps {
  readonly kind?: 'plain' | 'primary' | 'danger' | 'quiet';
  readonly icon?: IconName;
  /** The name of a button that has only an icon. */
  readonly label?: string;
  /** Without all of these rights the button is disabled, and says so. */
  readonly needs?: Right | readonly Right[] | undefined;
  readonly disabled?: boolean;
  readonly submit?: boolean;
  /** Makes it a link. */
  readonly href?: string;
  readonly onClick?: () => void;
  readonly children?: ComponentChildren;
}

export function Button(props: ButtonProps) {
  const { kind = 'plain', icon, label, needs = [], children } = props;
  const lacking = [needs].flat().filter((right) => !can(right));
  const lacks =
    lacking.length > 0
      ? `Needs ${lacking.slice(0, 2).map(rightText).join(' and ')}${lacking.length > 2 ? ', and more' : ''}`
      : undefined;
  const disabled = props.disabled === true || lacks !== undefined;
  const shared = {
    class: `button ${kind}${children === undefined ? ' square' : ''}`,
    title: lacks ?? label,
    'aria-label': label,
    onClick: props.onClick,
  };
  const content = [icon && <Icon key="icon" name={icon} />, children];
  if (props.href !== undefined && !disabled) {
    return (
      <a {...shared} href={props.href}>
        {content}
      </a>
    );
  }
  return (
    <button {...shared} type={props.submit ? 'submit' : 'button'} disabled={disabled}>
      {content}
    </button>
  );
}

interface FieldProps {
  readonly label: string;
  readonly hint?: ComponentChildren;
  readonly problem?: string | undefined;
  /** An `input`, `select` or `textarea`. */
  readonly children: ComponentChildren;
}

export function Field({ label, hint, problem, children }: FieldProps) {
  return (
    <div class="field">
      {/* biome-ignore lint/a11y/noLabelWithoutControl: the control is in `children` */}
      <label>
        <span>{label}</span>
        {children}
      </label>
      {hint && <small class="muted">{hint}</small>}
      {problem && (
        <small class="critical" role="alert">
          {problem}
        </small>
      )}
    </div>
  );
}

/** A text that is kept in the parameter `name` of the address. The key `f` moves the focus here. */
export function TextFilter({
  label,
  name = 'q',
}: {
  readonly label: string;
  readonly name?: string;
}) {
  return (
    <label class="text-filter">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        spellcheck={false}
        value={parameter(name)}
        onInput={(event) => setParameters({ [name]: event.currentTarget.value })}
      />
    </label>
  );
}

interface ChoiceProps {
  readonly label: string;
  /** The parameter of the address. */
  readonly name: string;
  /** Values with their titles; '' is the default. */
  readonly choices: readonly (readonly [value: string, title: string])[];
}

export function ChoiceFilter({ label, name, choices }: ChoiceProps) {
  const chosen = parameter(name);
  const isListed = chosen === '' || choices.some(([value]) => value === chosen);
  return (
    <select
      class={chosen === '' ? 'filter' : 'filter chosen'}
      aria-label={label}
      value={chosen}
      onChange={(event) => setParameters({ [name]: event.currentTarget.value })}
    >
      {[...choices, ...(isListed ? [] : [[chosen, chosen]])].map(([value, title]) => (
        <option key={value} value={value}>
          {title}
        </option>
      ))}
    </select>
  );
}

/** Sets the parameter `dc`. It is not drawn while there is nothing to choose. */
export function DatacenterFilter() {
  return <Places places={placesOfClient(useDatacenters(), [])} />;
}

/** The same for a view that can also show one untrusted site. */
export function PlaceFilter() {
  return <Places places={usePlaces()} />;
}

function Places({ places }: { readonly places: readonly Place[] }) {
  const choices = places.flatMap(({ name, kind }) => {
    const { isOperated, way, word } = PLACE_KINDS[kind];
    return isOperated ? [[name, way === 'federation' ? name : `${name} (${word})`] as const] : [];
  });
  if (choices.length < 2 && parameter('dc') === '') return null;
  return (
    <ChoiceFilter label="Datacenter" name="dc" choices={[['', 'All datacenters'], ...choices]} />
  );
}
