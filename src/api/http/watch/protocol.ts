/**
 * The JSON of the routes that mobius adds for pages and dashboards. This file has only types and no
 * imports, so that code for browsers can use it. docs/reference/http-api.md describes the routes.
 */

/** The status and the text with which the plain route has failed; 504 if it has not answered. */
export interface ReadFailure {
  readonly Status: number;
  readonly Message: string;
}

/**
 * The body of `POST /v1/watch`. The token goes in a header. The response is one `WatchLine` on each
 * line. To change the watches, open a new stream and close the old one.
 */
export interface WatchRequest {
  /** At most 256. */
  readonly Watches: readonly Watch[];
  /** Asks for a `RightsLine` at the beginning, and whenever the rights of the token change. */
  readonly Rights?: boolean;
}

export interface Watch {
  /** Chosen by the client; unique in its stream. At most 1,024 bytes. */
  readonly ID: string;
  /** Any read of JSON, with its parameters except `index` and `token`. At most 16 KiB. */
  readonly Path: string;
  /** The last `Index` of an earlier stream. A list that is still the same is not sent again. */
  readonly Index?: number;
}

export type WatchLine<Row = unknown, Value = unknown> =
  RowsLine<Row> | ValueLine<Value> | FailureLine | RightsLine | Heartbeat;

/**
 * For a route that answers with a JSON array. Rows have no order. A key stays the same while its row
 * changes; in a list of texts it is the text.
 */
export interface RowsLine<Row = unknown> {
  readonly ID: string;
  /** Identifies the content. It has no order, and is not the `X-Consul-Index`. */
  readonly Index: number;
  /** `Set` has all rows: forget the others. */
  readonly Reset?: true;
  readonly Set: Readonly<Record<string, Row>>;
  readonly Removed: readonly string[];
}

/** For a route that answers with any other JSON. */
export interface ValueLine<Value = unknown> {
  readonly ID: string;
  readonly Index: number;
  readonly Value: Value;
}

/**
 * The watch goes on, and sends a line when the read works again. Keep the rows for that line: it
 * may have only their changes. A key or folder that does not exist has the status 404.
 */
export interface FailureLine {
  readonly ID: string;
  readonly Error: ReadFailure;
}

/** After another number, what a client has read without a watch may no longer be its to see. */
export interface RightsLine {
  /** Identifies the rights of the token at one agent process. It has no order. */
  readonly Rights: number;
}

/** Sent first, and then after 5 s without another line. */
export type Heartbeat = Readonly<Record<string, never>>;

/**
 * `GET /v1/federation/all/ROUTE?timeout=5s` reads `/v1/ROUTE` in every datacenter, and answers with
 * one of these for each. Example: `/v1/federation/all/catalog/services`.
 */
export type DatacenterAnswer<Value = unknown> =
  | { readonly Datacenter: string; readonly Value: Value }
  | { readonly Datacenter: string; readonly Error: ReadFailure };

/**
 * `GET /v1/kv-search?dc=&prefix=&contains=&separator=&limit=&after=`; blocks. `contains` ignores
 * case. With `separator=/`, keys are cut after their folder, as in `?keys`. `limit`: 100 unless
 * given, at most 10,000.
 */
export interface KeyPage {
  /** Sorted. */
  readonly Keys: readonly string[];
  /** The `after` of the next page; `null` on the last one. */
  readonly Next: string | null;
}

/**
 * `POST /v1/config-dry-run?dc=&cas=`, with an entry as JSON or HCL; `PUT /v1/config` takes both,
 * too. Status 200 also for an entry that would be refused; 403 without the right to write it.
 * `DELETE /v1/config/KIND/NAME?cas=INDEX` answers `true` or `false`.
 */
export interface ConfigDryRun<Entry = Readonly<Record<string, unknown>>> {
  /** Why the entry would be refused; `null` if it would be written. */
  readonly Error: string | null;
  /** The entry as it would be stored; `null` if it cannot be read. */
  readonly Entry: Entry | null;
  /** The entry that it would replace. */
  readonly Current: Entry | null;
  /** `entry`: the primary's servers have no dry run, so other entries were not considered. */
  readonly Checked: 'all' | 'entry';
}

/** `GET /v1/federation/changes?dc=` has the last 100 of each kind, the oldest first; blocks. */
export interface FederationChange {
  /** Counts the changes that the answering server has seen. */
  readonly ID: number;
  /** RFC 3339. */
  readonly Time: string;
  readonly Datacenter: string;
  readonly Kind: 'leader' | 'member' | 'gateway' | 'link' | 'health';
  /** A node; the ID of a gateway; the datacenter that a link leads to; a service or a node. */
  readonly Name: string;
  /** The state after the change. */
  readonly Health: 'passing' | 'warning' | 'critical';
  /** One sentence. */
  readonly Text: string;
  readonly Node?: string;
  readonly Service?: string;
}

/**
 * `POST /v1/acl/one-time-code` makes a code for the token of the request. It works once, for a
 * minute, at the same agent. `mobius ui` opens `/ui/#code=CODE`.
 */
export interface OneTimeCode {
  readonly Code: string;
  /** RFC 3339. */
  readonly ExpiresAt: string;
}

/** `POST /v1/acl/one-time-code/exchange` with `{"Code": "…"}`; 403 for a used or old code. */
export interface ExchangedCode {
  readonly SecretID: string;
}
