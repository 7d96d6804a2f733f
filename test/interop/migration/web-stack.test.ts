// Migrates a fenced web stack with a secret and a ticket from real Pacemaker, back, and again, with one command over
// ssh.
//
// `interrupt` runs a command, and kills it as soon as it prints a matching line.

import assert from "node:assert/strict";
import { test } from "node:test";
import { requires } from "../../lab/requires.ts";
import { assertUndisturbed, interrupt, WEB_SET_UP, WEB_STACK, webClient } from "./judge.ts";
import { PACEMAKER, PASSWORD, primitive, Site } from "./site.ts";

const skip = requires(...PACEMAKER, { nginx: "nginx-light", sshd: "openssh-server", ssh: "openssh-client" });

const SECRET_FILE = "/var/lib/pacemaker/lrm/secrets/switch/password";
const SET_UP = `${WEB_SET_UP}
mkdir -p "$(dirname ${SECRET_FILE})"
echo ${PASSWORD} > ${SECRET_FILE}
printf ${PASSWORD} | md5sum | cut -c 1-32 > ${SECRET_FILE}.sign`;

const SWITCH = primitive("switch", "stonith:fence_switch", { password: "lrm://", pcmk_host_list: "n1 n2" });
/** Without the ticket, or without the transient attribute, the site stops. */
const CONSTRAINTS = `<rsc_ticket id="needs-ticket" rsc="site" ticket="shop" loss-policy="stop"/>
<rsc_location id="prefers-n1" rsc="site" node="n1" score="50"/>
<rsc_location id="needs-ready" rsc="site"><rule id="unready" score="-INFINITY"><expression id="ready" attribute="ready" operation="not_defined"/></rule></rsc_location>`;

test("a fenced web stack is migrated under a client, and then fails over", { skip }, async (t) => {
  const site = await Site.start(t, { nodes: 2, hasSsh: true, setUp: SET_UP });
  await site.everywhere("attrd_updater --name ready --update yes");
  await site.configure({ "stonith-action": "off" }, SWITCH + WEB_STACK, CONSTRAINTS);
  await site.sh("n1", "crm_ticket --ticket shop --grant --force");
  await site.until("n1", "crm_mon -1", /web\s.*Started n1/);
  const client = webClient(t, site);

  const migrate = (words = "") => `systole migrate ${words} --yes --ssh '${site.ssh}'`;
  const units = () =>
    site.everywhere(
      "for unit in pacemaker corosync systole; do systemctl is-enabled $unit 2>/dev/null; systemctl is-active $unit; done | xargs || true",
    );
  const [underPacemaker, underSystole] = [
    "enabled active enabled active disabled inactive",
    "disabled inactive disabled inactive enabled active",
  ];

  await t.test("nothing is changed if another node fails its check", async () => {
    await site.sh("n2", `mv ${SECRET_FILE} /run/password`);
    const { out } = await site.attempt("n1", migrate("--json"));
    await site.sh("n2", `mv /run/password ${SECRET_FILE}`);

    assert.equal(JSON.parse(out).error.code, "migration-blocked");
    assert.deepEqual(await units(), [underPacemaker, underPacemaker]);
    await site.everywhere("test ! -e /etc/systole");
  });

  await t.test("a killed migration resumes, and stays in maintenance while the fence device fails", async () => {
    await interrupt(site, "n1", migrate(), /^Stopping Pacemaker/);
    site.breakSwitch(true);
    const { error } = JSON.parse((await site.attempt("n1", migrate("--json"))).out);
    site.breakSwitch(false);

    assert.equal(error.code, "migration-held", JSON.stringify(error));
    assert.match(error.details.join("\n"), /switch fails from n2/);
    assert.equal(JSON.parse(await site.sh("n1", "systole status --json || true")).maintenance, true);
  });

  await t.test("any node finishes it", async () => {
    assert.equal(JSON.parse(await site.sh("n2", migrate("--json"))).maintenance, false);

    assert.deepEqual(await units(), [underSystole, underSystole]);
    assert.doesNotMatch(
      await site.sh("n1", "systole cib query"),
      new RegExp(`${PASSWORD}|lrm://|maintenance|systole-migration`),
    );
    await assertUndisturbed(client);
  });

  await t.test("it returns with the changes made since, and with an agent of Systole", async () => {
    await site.sh(
      "n1",
      "systole resource create job process --param program=/bin/sleep --param arguments=86391 --wait",
    );
    await site.everywhere(`rm ${SECRET_FILE}*`);
    const jobs = () => site.everywhere("pgrep -f '^/bin/sleep 86391' || true");
    const before = await jobs();

    await site.sh("n2", migrate("back"));

    assert.deepEqual(await units(), [underPacemaker, underPacemaker]);
    const status = await site.sh("n1", "crm_mon -1r");
    for (const id of ["switch", "web", "job"]) assert.match(status, new RegExp(`${id}\\s.*Started n\\d$`, "m"));
    await assertUndisturbed(client);

    await site.sh("n1", migrate());
    assert.deepEqual(await jobs(), before);
    await assertUndisturbed(client);
  });

  await t.test("after a power cut, the other node fences with the secret, and serves", async () => {
    await site.powerOff("n1");

    assert.match((await client.served()).answer, /^n2 /);
    assert.match(await site.sh("n2", "systole status --json || true"), /"target":"n1","action":"off","state":"done"/);
  });
});
