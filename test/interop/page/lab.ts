// What all tests of the web page share: a browser, a federation with ACLs, and an agent without.

import { randomUUID } from 'node:crypto';
import type { Browser, Page } from 'playwright-core';
import { killProgram, NETWORK, type Program, startProgram, until } from '../program.ts';
import { RunningFederation } from '../running-federation.ts';
import { openTab, startBrowser, type Tab } from './browser.ts';

/** Runs as a script if a view takes it for markup. */
export const MARKUP = '<img src=x onerror=alert(1)>';

const OPEN_ADDRESS = `${NETWORK}.9.1`;
const INSPECTED = ['-inspect', '-inspect-port=0'];
const WEAK_RULES = `service "web" { policy = "read" }
node_prefix "" { policy = "read" }
key_prefix "public/" { policy = "read" }`;

/**
 * `management`, `weak` (see `WEAK_RULES`) and `anonymous` use dc1 of the federation of dc1 and dc2,
 * which denies by default. `open` uses a lone agent without ACLs, whose datacenter is dc1 too.
 */
export type User = 'management' | 'weak' | 'anonymous' | 'open';

export class PageLab {
  readonly tokens = { management: randomUUID(), weak: randomUUID(), anonymous: '', open: '' };
  #federation: RunningFederation | undefined;
  #browser: Browser | undefined;
  #lone: Program | undefined;
  #tabs: Tab[] = [];

  get federation(): RunningFederation {
    if (this.#federation === undefined) throw new Error('the federation has not started');
    return this.#federation;
  }

  async start(): Promise<void> {
    const token = this.tokens.management;
    const lone = this.startLone();
    this.#browser = await startBrowser();
    this.#federation = await RunningFederation.start({
      servers: [1, 1],
      token,
      config: ({ dc }) => ({
        ui_config: {
          enabled: true,
          dashboard_url_templates: {
            service: 'https://graphs.example/d?service={{Service.Name}}&dc={{Datacenter}}',
          },
        },
        acl: {
          enabled: true,
          default_policy: 'deny',
          enable_token_replication: true,
          tokens: { agent: token, replication: token, ...(dc === 'dc1' && { master: token }) },
        },
      }),
    });
    await this.api('PUT', '/v1/acl/policy', { Name: 'weak', Rules: WEAK_RULES });
    const weak = { SecretID: this.tokens.weak, Description: 'weak', Policies: [{ Name: 'weak' }] };
    await this.api('PUT', '/v1/acl/token', weak);
    await lone;
  }

  async startLone(): Promise<void> {
    const at = [`-bind=${OPEN_ADDRESS}`, `-client=${OPEN_ADDRESS}`];
    this.#lone = startProgram([
      'agent',
      '-dev',
      '-node=lone',
      '-log-level=warn',
      ...at,
      ...INSPECTED,
    ]);
    await until('the lone agent', 60_000, () =>
      this.api('GET', '/v1/catalog/nodes', undefined, 'open').then(Boolean, () => false),
    );
  }

  /** It loses its data. */
  async stopLone(): Promise<void> {
    if (this.#lone !== undefined) await killProgram(this.#lone);
  }

  origin(user: User, datacenter = 1): string {
    return user === 'open'
      ? `http://${OPEN_ADDRESS}:8500`
      : this.federation.server(datacenter).http;
  }

  /** Calls the API and returns the text of its answer. Text and bytes are sent as they are. */
  async api(
    method: string,
    path: string,
    body?: unknown,
    user: User = 'management',
  ): Promise<string> {
    const isRaw = typeof body === 'string' || body instanceof Uint8Array;
    const answer = await fetch(this.origin(user) + path, {
      method,
      headers: { 'X-Consul-Token': this.tokens[user] },
      body: isRaw ? body : (JSON.stringify(body) ?? null),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text}`);
    return text;
  }

  /** Opens `/ui/` + `path` in a new tab, which is closed after the test. */
  async open(path: string, user: User = 'management', datacenter = 1): Promise<Page> {
    if (this.#browser === undefined) throw new Error('the browser has not started');
    const tab = await openTab(
      this.#browser,
      `${this.origin(user, datacenter)}/ui/${path}`,
      this.tokens[user],
    );
    this.#tabs.push(tab);
    return tab.page;
  }

  /** Returns the faults of all tabs. */
  async closeTabs(): Promise<readonly string[]> {
    const tabs = this.#tabs.splice(0);
    const faults = tabs.flatMap((tab) => tab.faults);
    await Promise.all(tabs.map(({ page }) => page.context().close()));
    return faults;
  }

  async stop(): Promise<void> {
    await this.#browser?.close();
    await Promise.all([this.#federation?.stop(), this.stopLone()]);
  }
}
