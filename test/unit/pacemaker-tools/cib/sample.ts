// A small CIB in a file, for the tests of cibadmin, crm_diff, crm_verify and crm_shadow.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Scope } from "../../../scope.ts";

export const dummy = (id: string, content = ""): string =>
  `<primitive id="${id}" class="ocf" provider="heartbeat" type="Dummy">${content}</primitive>`;

export const SAMPLE = `<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="2" admin_epoch="0">
<configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o-s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes>
<resources><!-- the shop's -->${dummy("a", '<meta_attributes id="a-m"><nvpair id="a-m-x" name="x" value="1"/></meta_attributes>')}${dummy("b")}</resources>
<constraints><rsc_location id="l" rsc="a" node="n1" score="5"/></constraints>
</configuration>
<status><node_state id="1" uname="n1"/></status>
</cib>`;

/** Returns a function that writes a file into a temporary directory, and returns its path. */
export function temporaryFiles(scope: Scope): (name: string, text: string) => string {
  const directory = mkdtempSync(join(tmpdir(), "systole-cibadmin-"));
  scope.after(() => rmSync(directory, { recursive: true, force: true }));
  return (name, text) => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
}
