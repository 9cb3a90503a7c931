// The first screen of the page, as a browser on one host of the status lab shows it. The browser runs
// outside the lab's namespaces, so a port of its loopback address leads to the socket of that agent.

import { once } from 'node:events';
import net, { type AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import type { HostName } from '../../support/faults/started-lab.ts';
import type { ProcessStartedLab } from '../status-lab.ts';
import { openTab, startBrowser } from './browser.ts';

export interface Shown {
  /** The colour of the headline; '' while the page loads. */
  readonly health: string;
  /** The cause of the first problem; '' if there is none. */
  readonly cause: string;
}

interface OpenTab {
  readonly host: HostName;
  readonly page: Page;
  readonly bridge: net.Server;
}

export class FirstScreen {
  readonly #lab: ProcessStartedLab;
  #browser: Browser | undefined;
  #tab: OpenTab | undefined;

  constructor(lab: ProcessStartedLab) {
    this.#lab = lab;
  }

  /** Logs in as `mobius ui` does beside the data directory. A tab that is open there stays. */
  async openAt(host: HostName): Promise<void> {
    if (this.#tab?.host === host) return;
    await this.#closeTab();
    this.#browser ??= await startBrowser();
    const bridge = net.createServer((socket) => {
      const agent = net.connect(this.#lab.socketPath(host));
      socket.on('error', () => {}).on('close', () => agent.destroy());
      agent.on('error', () => {}).on('close', () => socket.end());
      socket.pipe(agent).pipe(socket);
    });
    await once(bridge.listen(0, '127.0.0.1'), 'listening');
    const url = new URL(await this.#lab.host(host).output('ui -data-dir=mobius-data -print'));
    url.host = `127.0.0.1:${(bridge.address() as AddressInfo).port}`;
    this.#tab = { host, bridge, page: (await openTab(this.#browser, url.href)).page };
  }

  async read(): Promise<Shown> {
    if (this.#tab === undefined) throw new Error('no tab is open');
    return this.#tab.page.evaluate<Shown>(`({
      health: document.querySelector('.headline-mark')?.ariaLabel ?? '',
      cause: document.querySelector('[aria-label=Problems] .cause')?.textContent ?? '',
    })`);
  }

  async close(): Promise<void> {
    await this.#closeTab();
    await this.#browser?.close();
  }

  async #closeTab(): Promise<void> {
    await this.#tab?.page.context().close();
    this.#tab?.bridge.close();
    this.#tab = undefined;
  }
}
