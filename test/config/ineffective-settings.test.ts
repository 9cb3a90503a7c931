/** Goal: settings without an effect are reported once, with the reason. */

import { describe, expect, it } from 'vitest';
import { ineffectiveSettings } from '../../src/config/ineffective-settings.ts';
import { parseSource } from '../../src/config/sources.ts';

const idleIn = (text: string): readonly string[] =>
  ineffectiveSettings(parseSource('a.hcl', text, 'hcl').fragment).map((issue) => issue.text);

describe('a setting without effect', () => {
  it('is reported with the missing one, together with others that need the same', () => {
    expect(
      idleIn(
        'raft_boltdb {}\nprotocol = 3\nui_config { metrics_provider = "x" metrics_provider_files = ["p"] }',
      ),
    ).toEqual([
      'no effect, since mobius speaks protocol 2: protocol',
      'no effect, since the web page draws no graphs of metrics: ui_config.metrics_provider, ui_config.metrics_provider_files',
    ]);
  });

  it('is accepted if it disables a feature that does not exist', () => {
    expect(idleIn('ports { proxy_min_port = 0 } ui_config { metrics_provider = "" }')).toEqual([]);
    expect(idleIn('disable_update_check = true protocol = 2 raft_protocol = 3')).toEqual([]);
    expect(idleIn('datacenter = "x"')).toEqual([]);
  });

  it('of Consul Enterprise is reported with the text of Consul', () => {
    expect(idleIn('non_voting_server = false')).toEqual([
      '"non_voting_server" is a Consul Enterprise configuration and will have no effect',
    ]);
  });
});

describe('an old name', () => {
  it('is reported with the new one, and with what that one needs', () => {
    expect(idleIn('ui_dir = "x" acl_datacenter = "dc1"')).toEqual([
      "The 'acl_datacenter' field is deprecated. Use the 'primary_datacenter' field instead.",
      "The 'ui_dir' field is deprecated. Use the 'ui_config.dir' field instead.",
    ]);
    expect(idleIn('acl_disabled_ttl = "1s"')).toEqual([
      "The 'acl_disabled_ttl' field is deprecated. Use the 'acl.disabled_ttl' field instead.",
      expect.stringMatching(/^no effect, since .*: acl_disabled_ttl$/),
    ]);
    expect(idleIn('acl_enforce_version_8 = true')).toEqual([
      'config key "acl_enforce_version_8" is deprecated and should be removed',
    ]);
  });
});
