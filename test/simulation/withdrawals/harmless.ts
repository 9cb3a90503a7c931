/** Changes that replace a rule, a token or a certificate by an equal one. They must end nothing. */

import { SECOND_MS } from '../../../src/base/time.ts';
import { answerOf, insist } from '../everything/operator.ts';
import { Violation } from '../everything/scene.ts';
import { callerAt, callWords, type Holder, insistAs, type Setting } from './setting.ts';
import { USES } from './uses.ts';
import { exposeFor, tokenHolder } from './ways.ts';

type Change = (setting: Setting, holder: Holder) => Promise<unknown>;

export const HARMLESS = {
  'equal-intention': (setting, { name, service }) => {
    const pair = [callerAt(setting, name), service.name];
    return insist(setting.scene, setting.to, ['intention create', '-replace', '-allow', ...pair]);
  },
  'equal-entry': (setting, { service }) =>
    writeBack(setting, 'to', `/v1/config/service-intentions/${service.name}`, () => '/v1/config'),
  'equal-policy': (setting, { name }) =>
    writeBack(setting, 'from', `/v1/acl/policy/name/user-${name}`, (ID) => `/v1/acl/policy/${ID}`),
  'replace-token': replaceToken,
  'rotate-tokens': (setting) => rotate(setting, '-tokens'),
  'renew-certificates': (setting) => rotate(setting, '-mesh-ca'),
} as const satisfies Record<string, Change>;

export type HarmlessChange = keyof typeof HARMLESS;

/** A user opens a port again with a new token, and the former one is deleted. */
async function replaceToken(setting: Setting): Promise<void> {
  const { scene, from } = setting;
  const name = `till${scene.number()}`;
  const { token, holder } = await tokenHolder(setting, name, await exposeFor(setting, [name]));
  const fresh = await USES['new call'](scene, holder);
  await scene.until('The first call', async () => ((await fresh.works()) ? undefined : 'it fails'));
  const open = await USES['open call'](scene, holder);
  const path = `/v1/acl/token/${token.AccessorID}`;
  const { text } = await answerOf(scene, from, {
    method: 'PUT',
    path: `${path}/clone`,
    body: '{}',
  });
  const renewed = { ...holder, token: JSON.parse(text).SecretID };
  await insistAs(scene, renewed, ['reach', ...callWords(holder), `${holder.port}`]);
  await answerOf(scene, from.partner ? from : scene.primary, { method: 'DELETE', path });
  await scene.stage.pause(5 * SECOND_MS);
  const working = [await open.works(), await fresh.works()];
  open.close?.();
  if (working.includes(false))
    throw new Violation(`With a new token, open and new calls work: ${working}`);
}

async function writeBack(
  setting: Setting,
  end: 'from' | 'to',
  path: string,
  pathOfWrite: (id: string) => string,
) {
  const { scene, [end]: place } = setting;
  const { text } = await answerOf(scene, place, { path });
  scene.say(`The operator writes ${path} again.`);
  await answerOf(scene, place, {
    method: 'PUT',
    path: pathOfWrite(JSON.parse(text).ID),
    body: text,
  });
}

/** The members of a federation rotate together, and a site or a peer by itself. */
async function rotate({ scene, from, to }: Setting, flag: string): Promise<void> {
  for (const place of new Set([from, to].map((one) => (one.partner ? one : scene.primary)))) {
    await insist(scene, place, ['federation rotate', '-yes', flag]);
  }
}
