// Everyday changes of a web application under a real systemd: a file from git, typos, renames, and the manual's
// recipes for renaming a node and for leaving a service to systemd.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requires } from "../lab/requires.ts";
import { SITE, Site } from "../lab/site.ts";
import { joinToken, PATIENT, Walkthrough } from "../lab/walkthrough.ts";

const skip = requires(...SITE);

const UNIT = `[Service]
ExecStart=${process.execPath} -e "require('http').createServer((_, response) => response.end()).listen(8080)"
Restart=always`;

const FILE = `import { cluster, fenceDevice, group, resource } from "systole/config";
export default cluster({
  resources: [
    fenceDevice("pdu", "dummy", { directory: "/var/tmp", pcmk_host_list: "n1 n2 n3" }),
    group("site", [
      resource("vip", "ip-address", { address: "192.0.2.10/24", device: "eth0" }),
      resource("app", "systemd-unit", { unit: "app.service" }, { meta: { "target-role": "Started" } }),
      resource("check", "http-check", { url: "http://127.0.0.1:8080/" }),
    ]),
    resource("web", "dummy"),
  ],
  constraints: ["site prefers n1 50", "web prefers n3 50"],
});`;

async function buildSite(site: Site): Promise<void> {
  site.cluster.addProgram("hostnamectl", 'hostname "$2"');
  for (const { name } of site.cluster.nodes)
    await site.sh(name, `cat > /etc/systemd/system/app.service <<'END'\n${UNIT}\nEND\nsystemctl daemon-reload`);

  const token = joinToken(await site.sh("n1", `systole cluster init shop --address 192.0.2.1 ${PATIENT}`));
  for (const name of ["n2", "n3"]) await site.sh(name, `systole cluster join ${token}`);
  await site.sh("n1", `cat > site.ts <<'END'\n${FILE}\nEND\nsystole config apply site.ts --wait`);
}

test("everyday changes of the configuration", { skip }, async (t) => {
  const site = await Site.create(t, 3);
  await buildSite(site);

  const json = async (command: string) => JSON.parse((await site.attempt("n1", `systole ${command} --json`)).out);
  const unit = (property: string) => site.sh("n1", `systemctl show --value -p ${property} app`);
  const codesOf = async (command: string): Promise<string[]> =>
    ((await json(`${command} --plan`)).problems ?? []).map(({ code }: { code: string }) => code);
  const follow = (page: string, step: string) => new Walkthrough(site.cluster, page, site.sh).follow(step);

  await t.test("the file keeps the stickiness, and changes nothing the second time", async () => {
    assert.match(await site.sh("n1", "systole cib query"), /name="resource-stickiness" value="1"/);
    assert.equal((await json("config apply site.ts")).changed, false);
  });

  await t.test("a wrong address and a wrong port are named before the change", async () => {
    assert.deepEqual(await codesOf("resource update vip --param address=192.0.3.10/24"), ["foreign-subnet"]);
    assert.deepEqual(await codesOf("resource update vip --param address=192.0.2.11/24"), []);
    assert.deepEqual(await codesOf("resource update check --param url=http://127.0.0.1:8081/"), [
      "parameters-unusable",
    ]);
    assert.deepEqual(await codesOf("resource update check --param url=http://127.0.0.1:8080/health"), []);
  });

  await t.test("a group is renamed without a restart, also in maintenance, and a service is not", async () => {
    const pid = await unit("MainPID");
    await site.sh("n1", "systole maintenance on; systole resource rename site desk");
    assert.equal((await json("resource rename app shop-app")).error.code, "unmanaged");
    await site.sh("n1", "systole maintenance off --wait; systole resource rename desk site");
    assert.equal(await unit("MainPID"), pid);
  });

  await t.test("a service is stopped under its old id, and runs under the new one", async () => {
    const { actions } = await json("resource rename app shop-app --plan");
    const steps = actions.map(({ verb, subject }: Record<string, string>) => `${verb} ${subject}`);
    assert.deepEqual(steps, ["Stop app", "Stop check", "Start shop-app", "Start check"]);

    const pid = await unit("MainPID");
    await follow("docs/operate/changes.md", "rename");
    assert.ok(!["0", pid].includes(await unit("MainPID")));
    assert.match(await site.sh("n1", "systole resource show shop-app"), /target-role=Started/);
    await site.sh("n1", "systole resource rename shop-app app");
  });

  await t.test("a node is renamed", async () => {
    await follow("docs/operate/members.md", "rename");
    assert.equal(await site.cluster.runs(site.cluster.node("n1"), "web", (node) => node === "n4"), "n4");
    assert.ok(!(await json("doctor")).problems.some(({ code }: { code: string }) => code === "unknown-node"));
  });

  await t.test("a service is left to systemd", async () => {
    await site.sh("n1", "systole resource delete check");
    const pid = await unit("MainPID");
    await follow("docs/operate/services.md", "release");
    assert.deepEqual([await unit("MainPID"), await unit("Restart")], [pid, "always"]);
  });
});
