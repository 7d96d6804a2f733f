// Follows docs/operate/uninstall.md on machines with a real systemd. debian-package.test.ts removes the real package,
// and postgresql-hand-over.test.ts follows the step "alone".

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { requires } from "../lab/requires.ts";
import { SITE, Site } from "../lab/site.ts";
import { joinToken, PATIENT, Walkthrough } from "../lab/walkthrough.ts";

const skip = requires(...SITE);

const NODES = ["n1", "n2", "n3"];
/** Lists the files of Systole that are left on a machine. */
const LEFT = "ls -d /etc/systole* /var/lib/systole* /run/systemd/system/*.d/*systole* 2>/dev/null || true";

const address = (node: string) => `--address 198.51.100.${node.slice(1)}`;

/** Creates a cluster of these nodes. Resolves with its join token. */
async function setUp(site: Site, [first = "", ...others]: readonly string[]): Promise<string | undefined> {
  const token = joinToken(await site.sh(first, `systole cluster init shop ${PATIENT} ${address(first)}`));
  for (const node of others) await site.sh(node, `systole cluster join ${token} ${address(node)}`);
  return token;
}

/** A cluster that runs the unit `app` on n1. */
async function begin(t: TestContext, nodes: readonly string[]) {
  const site = await Site.create(t, nodes.length);
  const unit = "printf '[Service]\\nExecStart=sleep infinity\\n' > /etc/systemd/system/app.service";
  for (const node of nodes) await site.sh(node, `${unit}; systemctl daemon-reload`);
  const token = await setUp(site, nodes);
  await site.sh(
    "n1",
    "systole property set stonith-enabled false --yes; systole resource create app systemd:app --wait",
  );

  const destroy = async (node: string, flags = "") =>
    JSON.parse((await site.attempt(node, `systole cluster destroy --yes --json ${flags}`)).out);
  return { site, token, destroy, page: new Walkthrough(site.cluster, "docs/operate/uninstall.md", site.sh) };
}

test("a removed node can join again, and a stopped cluster leaves nothing behind", { skip }, async (t) => {
  const { site, token, destroy, page } = await begin(t, NODES);
  assert.equal((await destroy("n3")).error.code, "cluster-active");
  await site.sh("n3", "systole stop");
  assert.equal((await destroy("n3")).error.code, "cluster-active");
  await site.sh("n3", "systemctl start systole; systole cluster wait");

  await page.follow("leave");
  assert.equal((await site.attempt("n3", "systemctl is-enabled systole")).out.trim(), "disabled");
  await site.sh("n3", `systole cluster join ${token} ${address("n3")}`);

  for (const step of ["stop", "destroy", "purge", "delete"]) await page.follow(step);
  page.assertFinished("alone");
  for (const node of NODES) assert.equal(await site.sh(node, LEFT), "");
  assert.equal((await destroy("n1")).changed, false);

  await setUp(site, ["n2", "n1"]);
});

test("services keep running only on request, and the printed commands undo it", { skip }, async (t) => {
  const { site, destroy } = await begin(t, ["n1"]);
  const show = (property: string) => site.sh("n1", `systemctl show --value --property=${property} app`);
  const pid = await show("MainPID");
  await site.sh("n1", "systole maintenance on; systole cluster stop --force --yes");
  // The state directory becomes a mount point.
  await site.sh("n1", "mount --bind /var/lib/systole /var/lib/systole");
  assert.notEqual(await show("DropInPaths"), "");

  assert.equal((await destroy("n1")).error.code, "unmanaged");
  const { leftRunning, undo } = await destroy("n1", "--keep-services");
  assert.deepEqual([leftRunning, await show("MainPID"), await show("DropInPaths")], [["app"], pid, ""]);
  assert.match(await site.sh("n1", "ls /var/lib/systole"), /^destroyed-\w+$/);

  await site.sh("n1", `${undo.join("\n")}\nsystole cluster wait\nsystole resource show app`);
  assert.equal(await site.sh("n1", "systemctl is-enabled systole"), "enabled");
});
