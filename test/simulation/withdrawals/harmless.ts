/** Changes that replace a rule, a token or a certificate by an equal one. They must end nothing. */

import { answerOf, insist } from '../everything/operator.ts';
import { callerAt, type Holder, type Setting } from './setting.ts';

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
  'rotate-tokens': (setting) => rotate(setting, '-tokens'),
  'renew-certificates': (setting) => rotate(setting, '-mesh-ca'),
} as const satisfies Record<string, Change>;

export type HarmlessChange = keyof typeof HARMLESS;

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
