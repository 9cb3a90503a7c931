/** The blocks `expose`, `reach` and `follow` of a host's configuration, and the lists that it follows. */

import type { OwnSidecar } from '../catalog/own-sidecar.ts';
import type { ListedPort } from './keys.ts';

export interface DeclaredSidecar
  extends Pick<OwnSidecar, 'As' | 'Service' | 'Datacenter' | 'Host' | 'Port' | 'Check' | 'Origin'> {
  readonly Kind: 'expose' | 'reach';
  readonly Allow: readonly string[];
}

/** A host's consent to open the ports of a group, on an address and within a range that it chooses. */
export interface Follow {
  readonly group: string;
  /** The address to listen on; empty for 127.0.0.1. */
  readonly host: string;
  readonly portMin: number;
  readonly portMax: number;
}

export interface DeclaredPorts {
  readonly sidecars: readonly DeclaredSidecar[];
  readonly follows: readonly Follow[];
  /** A file of the configuration that is empty, as a failed template or a full disk leaves it. */
  readonly emptyFile?: string;
}

export type FollowedList =
  | { readonly group: string; readonly ports: readonly ListedPort[] }
  | { readonly group: string; readonly error: string };
