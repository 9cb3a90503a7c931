/** What the agent writes into the page's HTML. It needs no token, so it has no secret. */
export interface PageSettings {
  /** The path of the page, with a slash at both ends. */
  readonly path: string;
  readonly datacenter: string;
  /** The datacenter that writes config entries, intentions and global ACL objects. */
  readonly primary: string;
  /** The address of the agent's inspector, without its secret; empty if it has none. */
  readonly inspector: string;
  readonly acls: boolean;
  /** What holds where no intention does. */
  readonly defaultPolicy: 'allow' | 'deny';
  /** The DNS domain, without a final dot. */
  readonly domain: string;
  /** `ui_config.dashboard_url_templates` */
  readonly dashboards: Readonly<Record<string, string>>;
}
