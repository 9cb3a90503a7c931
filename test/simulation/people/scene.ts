/** A hub with clinics, and people whose provider is a key of the test. */

import { expect } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { findLine, SimulatedLaptop } from '../laptops/laptop.ts';
import { FleetScene } from '../sites/fleet-scene.ts';
import type { SiteScene } from '../sites/scene.ts';
import { describeAuthMethod, signBearerToken } from './bearer-tokens.ts';

export const LONG = { timeout: 600_000 };

export const PEOPLE = `
people "it"      { method = "sso", selector = "it in list.groups" }
people "viewers" { method = "sso", selector = "viewers in list.groups", read = ["clinic-*"] }`;

/** The device `xray` is a program at port 443 of each clinic's host. */
export function clinicsFile(sites: readonly string[], allow: readonly string[], more = PEOPLE) {
  return `hub = "hub"
group "clinics" {
  sites = ${JSON.stringify(sites)}
  expose "xray" { to = "443", allow = ${JSON.stringify(allow)} }
}
${more}`;
}

export class PeopleScene {
  readonly fleet: FleetScene;
  readonly scene: SiteScene;
  #laptops = 0;

  private constructor(fleet: FleetScene) {
    this.fleet = fleet;
    this.scene = fleet.scene;
  }

  /** The hub exposes `db`, and has the auth method `sso`. */
  static async start(seed: number): Promise<PeopleScene> {
    const people = new PeopleScene(await FleetScene.start(seed));
    await people.ask('PUT', '/v1/acl/auth-method', describeAuthMethod('sso'));
    await people.scene.eventually(() => people.ask('GET', '/v1/agent/health/service/name/db'));
    await people.pass(SECOND_MS);
    return people;
  }

  ask(verb: 'GET' | 'PUT' | 'POST' | 'DELETE', path: string, body?: unknown, token?: string) {
    return this.scene.json(this.scene.hub, verb, path, body, token);
  }

  async openClinic(name: string): Promise<InvitedHost> {
    const host = await this.fleet.openShop(name, 'follow "clinics" { offers = ["127.0.0.1:443"] }');
    await this.scene.serve(host, 443);
    return host;
  }

  /** Resolves with the secret of the session. */
  async logIn(email: string, groups: readonly string[]): Promise<string> {
    const nowMs = this.scene.hub.host.world.clock.now();
    const body = { AuthMethod: 'sso', BearerToken: signBearerToken(email, groups, nowMs) };
    return (await this.ask('POST', '/v1/acl/login', body, '')).SecretID;
  }

  newLaptop(): SimulatedLaptop {
    this.#laptops += 1;
    return new SimulatedLaptop(this.scene, this.#laptops);
  }

  async laptopOf(name: string, groups: readonly string[]) {
    const [laptop, token] = [this.newLaptop(), await this.logIn(name, groups)];
    const { Addresses, Authority } = await this.ask('GET', '/v1/internal/people/hub');
    const hub = { datacenter: 'hub', addresses: Addresses, authority: Authority };
    await this.scene.simulation.settle(laptop.files.requireWritable());
    await this.scene.simulation.settle(
      laptop.files.saveSession({ hub, token, name, isGuest: false }),
    );
    return Object.assign(laptop, { token });
  }

  /** `words` are those of `people invite`. */
  async guest(words: string): Promise<SimulatedLaptop> {
    const laptop = this.newLaptop();
    await laptop.succeed(`login ${findLine(await this.fleet.succeed(`people invite ${words}`))}`);
    return laptop;
  }

  /** Opens a port of the laptop, and a call through it that stays open. */
  async hold(laptop: SimulatedLaptop, service: string, port: number, to: InvitedHost) {
    await this.scene.eventually(async () => {
      const [name, place = 'hub'] = service.split('.');
      const token = (await this.scene.simulation.settle(laptop.files.readSession()))?.token;
      const { Services } = await this.ask(
        'GET',
        `/v1/people/callable?service=${name}&in=${place}`,
        undefined,
        token,
      );
      expect(Services).toHaveLength(1);
    });
    await laptop.reach(`${service} ${port}`);
    await this.scene.reaches(laptop, port, to);
    const call = await this.scene.connect(laptop, port);
    expect(call).toMatchObject({ answer: to.name, isOpen: true });
    return call;
  }

  pass(ms: number): Promise<unknown> {
    return this.scene.simulation.run(ms);
  }
}
