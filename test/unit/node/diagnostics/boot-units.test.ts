// Which units must, and which must not, start at boot.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { bootFindings } from "../../../../runtime/node/diagnostics/boot-units.ts";
import { unitFindings } from "../../../../runtime/node/diagnostics/own-unit.ts";

const CIB = parseXml(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes><resources>
<primitive id="app" class="systemd" type="app"/>
<primitive id="elsewhere" class="systemd" type="elsewhere"/>
<primitive id="watched" class="systemd" type="watched"><meta_attributes id="meta"><nvpair id="managed" name="is-managed" value="false"/></meta_attributes></primitive>
<primitive id="web" class="ocf" provider="systole" type="nginx"/>
</resources><constraints><rsc_location id="ban" rsc="elsewhere" node="n1" score="-INFINITY"/></constraints></configuration></cib>`);

/** The commands advised for n1 when systemd reports this UnitFileState and SubState for every unit. */
async function commandsFor(fileState: string, subState: string): Promise<string[]> {
  const boot = fileState === "enabled" ? "multi-user.target" : "";
  const show = (name: string) =>
    `Id=${name}.service\nLoadState=loaded\nActiveState=x\nSubState=${subState}\nUnitFileState=${fileState}\nWantedBy=${boot}\n`;
  const systemctl = async (args: readonly string[]) =>
    args
      .slice(args.indexOf("--") + 1)
      .map(show)
      .join("\n");
  return (await bootFindings(systemctl, CIB, "n1")).map(({ command }) => command);
}

test("an enabled unit is reported if the cluster runs its service on this node", async () => {
  assert.deepEqual(await commandsFor("enabled", "dead"), [
    "systemctl disable app.service",
    "systemctl disable nginx.service",
  ]);
  assert.deepEqual(await commandsFor("enabled", "running"), ["systemctl disable app.service"]);
  for (const state of ["disabled", "static"]) assert.deepEqual(await commandsFor(state, "dead"), []);
});

test("the node's own unit must be enabled", async () => {
  const commands = async (unit: string, state: string) =>
    (await unitFindings(async () => `UnitFileState=${state}\n`, unit)).map(({ command }) => command);

  assert.deepEqual(await commands("systole.service", "disabled"), ["systemctl enable systole.service"]);
  assert.deepEqual(await commands("systole.service", "enabled"), []);
  assert.deepEqual(await commands("ssh.service", "disabled"), []);
});

test("with the backend corosync, the node's unit must be part of Corosync's", async () => {
  const count = async (partOf: string, needsCorosync: boolean) =>
    (await unitFindings(async () => `PartOf=${partOf}\n`, "systole.service", needsCorosync)).length;

  assert.deepEqual([await count("", true), await count("corosync.service", true), await count("", false)], [1, 0, 0]);
});
