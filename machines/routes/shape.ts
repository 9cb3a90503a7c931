/** One line of the route table. */

export interface RouteShape {
  /** Actor name of the sender. */
  readonly from: string;
  /** Must be a declared message; `ROUTES` checks it. */
  readonly type: string;
  /** Actor name of the receiver. */
  readonly to: string;
  /** One line: the purpose of this message. */
  readonly why: string;
}

type Lines<To extends string, Route> = { [Name in To]: Route & { readonly to: Name } }[To];

/** One line for each receiver. */
export function toEach<const To extends string, const Route extends Omit<RouteShape, 'to'>>(
  receivers: readonly To[],
  route: Route,
): readonly Lines<To, Route>[] {
  return receivers.map((to) => ({ ...route, to }));
}

type SenderLines<From extends string, Route> = {
  [Name in From]: Route & { readonly from: Name };
}[From];

/** One line for each sender. */
export function fromEach<const From extends string, const Route extends Omit<RouteShape, 'from'>>(
  senders: readonly From[],
  route: Route,
): readonly SenderLines<From, Route>[] {
  return senders.map((from) => ({ ...route, from }));
}
