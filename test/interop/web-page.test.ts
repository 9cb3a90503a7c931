/**
 * The web page in Chromium. The tests of all views are in `page/`, and share one federation. After
 * each test its tabs must have had no script error, no request to another host, no breach of the
 * content policy, and no token in an address.
 */

import { afterAll, afterEach, beforeAll, describe, expect } from 'vitest';
import { accessTests } from './page/access.ts';
import { CHROMIUM } from './page/browser.ts';
import { catalogTests, longListTest } from './page/catalog.ts';
import { federationTests } from './page/federation.ts';
import { keyTests } from './page/keys.ts';
import { PageLab } from './page/lab.ts';
import { meshTests } from './page/mesh.ts';
import { operateTests } from './page/operate.ts';
import { shellTests } from './page/shell.ts';
import { openShop } from './page/shop.ts';
import { viewTests } from './page/views.ts';
import { skipLoudly } from './program.ts';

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
  describe('access', () => accessTests(lab));
  describe('operate', () => operateTests(lab));
  describe('long lists', () => longListTest(lab));
});
