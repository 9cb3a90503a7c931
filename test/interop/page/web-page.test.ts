/**
 * The web page in Chromium. The tests of all views are in `page/`, and share one federation. After
 * each test its tabs must have had no script error, no request to another host, no breach of the
 * content policy, and no token in an address.
 */

import { afterAll, afterEach, beforeAll, describe, expect } from 'vitest';
import { skipLoudly } from '../program.ts';
import { accessTests } from './access.ts';
import { CHROMIUM } from './browser.ts';
import { catalogTests, longListTest } from './catalog.ts';
import { federationTests } from './federation.ts';
import { historyTests } from './history.ts';
import { keyTests } from './keys.ts';
import { PageLab } from './lab.ts';
import { meshTests } from './mesh.ts';
import { operateTests } from './operate.ts';
import { shellTests } from './shell.ts';
import { openShop } from './shop.ts';
import { viewTests } from './views.ts';

if (CHROMIUM === undefined) skipLoudly('the web page', 'chromium is not on the PATH');

describe.skipIf(CHROMIUM === undefined)('the web page', () => {
  const lab = new PageLab();
  beforeAll(() => lab.start().then(() => openShop(lab)), 180_000);
  afterEach(async () => expect(await lab.closeTabs()).toEqual([]));
  afterAll(() => lab.stop());

  describe('shell', () => shellTests(lab));
  describe('views', () => viewTests(lab));
  describe('services and nodes', () => catalogTests(lab));
  describe('federation', () => federationTests(lab));
  describe('keys', () => keyTests(lab));
  describe('intentions and config entries', () => meshTests(lab));
  describe('history', () => historyTests(lab));
  describe('access', () => accessTests(lab));
  describe('operate', () => operateTests(lab));
  describe('long lists', () => longListTest(lab));
});
