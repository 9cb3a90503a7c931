/** Logins that no laptop uses: those without a group, and the global ones of a primary. */

import { describeAuthMethod, signBearerToken } from '../../people/bearer-tokens.ts';
import { WITHDRAWN_MS } from '../checks/withdrawn.ts';
import { answerOf, nodeAt } from '../operator.ts';
import { type Datacenter, type Scene, Violation } from '../scene.ts';

async function put(scene: Scene, hub: Datacenter, path: string, value: object) {
  const { text } = await answerOf(scene, hub, { method: 'PUT', path, body: JSON.stringify(value) });
  return JSON.parse(text);
}

/** Adds an auth method. Its rule gives a service identity, and no group, to those among the `programs`. */
async function addMethod(scene: Scene, hub: Datacenter, TokenLocality: 'local' | 'global') {
  const AuthMethod = `${TokenLocality}${scene.number()}`;
  const method = { ...describeAuthMethod(AuthMethod), TokenLocality };
  await put(scene, hub, '/v1/acl/auth-method', method);
  const bind = (BindType: string, BindName: string): Promise<{ readonly ID: string }> => {
    const rule = { AuthMethod, BindType, BindName, Selector: `${BindName} in list.groups` };
    return put(scene, hub, '/v1/acl/binding-rule', rule);
  };
  await bind('service', 'programs');
  return { name: AuthMethod, bind };
}

/** Resolves with the secret of the token. */
export async function logInByJwt(
  scene: Scene,
  hub: Datacenter,
  { method, name, group }: Readonly<Record<'method' | 'name' | 'group', string>>,
): Promise<string> {
  const { text } = await answerOf(scene, hub, { path: '/v1/internal/people/hub' });
  const BearerToken = signBearerToken(name, [group], JSON.parse(text).NowMs);
  const body = JSON.stringify({ AuthMethod: method, BearerToken });
  const path = '/v1/acl/login';
  const login = await answerOf(scene, hub, { token: '', method: 'POST', path, body });
  return JSON.parse(login.text).SecretID;
}

async function isAccepted(scene: Scene, place: Datacenter, token: string): Promise<boolean> {
  const request = { token, method: 'GET', path: '/v1/acl/token/self' } as const;
  return (await nodeAt(scene, place).host.request(request)).status === 200;
}

/** Gives a person a token that is no session, and returns a function to call when the person is removed. */
export async function logInWithoutGroup(scene: Scene, hub: Datacenter, name: string) {
  const method = (await addMethod(scene, hub, 'local')).name;
  const token = await logInByJwt(scene, hub, { method, name, group: 'programs' });
  return (): void => {
    scene.claims.set(`logins of ${name}`, {
      text: `the removed ${name} has no token`,
      doubt: async () =>
        (await isAccepted(scene, hub, token)) ? 'a login without a group works' : undefined,
    });
  };
}

/**
 * Logs a person and a program in at the primary, for global tokens. The returned function withdraws both in that
 * datacenter, which may no longer be the primary by then. All must be well before each call.
 */
export async function logInGlobally(scene: Scene): Promise<() => Promise<void>> {
  const hub = scene.primary;
  const { name: method, bind } = await addMethod(scene, hub, 'global');
  const rule = await bind('people', 'travellers');
  const logIn = (name: string, group: string) => logInByJwt(scene, hub, { method, name, group });
  const withdrawals = [
    [`/v1/acl/binding-rule/${rule.ID}`, await logIn('max@example.com', 'travellers')],
    [`/v1/acl/auth-method/${method}`, await logIn('robot', 'programs')],
  ] as const;
  return async () => {
    if (!scene.members.includes(hub)) return;
    for (const [path, token] of withdrawals) {
      await answerOf(scene, hub, { method: 'DELETE', path });
      await scene.stage.pause(WITHDRAWN_MS);
      for (const place of scene.members) {
        if (await isAccepted(scene, place, token))
          throw new Violation(
            `After DELETE ${path} in ${hub.name}, ${place.name} accepts its login.`,
          );
      }
    }
  };
}
