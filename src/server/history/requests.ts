/** What the history and the audit stream may say about a call: whether it is routine, and what it names. */

/** What agents and servers do by themselves all day. */
const ROUTINE =
  /^(Coordinate\.Update|Session\.Renew|Traffic\.Report|FederationState\.|Backup\.(Mirror|Shelf)|Status\.)|\.Exchange$/;

export function isRoutine(method: string): boolean {
  return ROUTINE.test(method);
}

/** The fields that name what a request is about. None of them is ever a secret. */
export interface Named {
  readonly Op?: unknown;
  readonly Key?: unknown;
  readonly Prefix?: unknown;
  readonly Node?: unknown;
  readonly ServiceName?: unknown;
  readonly DirEnt?: { readonly Key: string };
  readonly Entry?: { readonly Kind?: string; readonly Name?: string } | null;
  readonly Intention?: { readonly SourceName: string; readonly DestinationName: string } | null;
  readonly Site?: unknown;
  readonly Method?: unknown;
  readonly Auth?: { readonly AuthMethod: string } | null;
}

export function nameIn(method: string, request: Named): string {
  const { DirEnt, Entry, Intention, Auth } = request;
  if (method === 'Site.Call') return `${request.Site}: ${request.Method}`;
  if (Entry?.Kind) return `${Entry.Kind}/${Entry.Name}`;
  if (Intention?.DestinationName) return `${Intention.SourceName} -> ${Intention.DestinationName}`;
  // Elsewhere, `Key` is a gossip key.
  const key = method.startsWith('KVS.')
    ? (DirEnt?.Key ?? request.Key ?? request.Prefix)
    : undefined;
  const name = key ?? Auth?.AuthMethod ?? request.ServiceName ?? request.Node;
  return typeof name === 'string' ? name : '';
}
