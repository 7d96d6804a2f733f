// An administrator's day in the console of a node that is not the coordinator: a slow start, a log, timeouts,
// properties, time zones, and a lost node.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, configuration } from "../../lab/cluster.ts";
import { chromiumMissing, launchBrowser, openTab, PHONE, show, violations } from "./browser.ts";
import { logIn, send, spawnWeb } from "./http-client.ts";
import { freePort } from "./nginx.ts";

/** A service that prints markup. Its start and its stop each last until the test creates a file. */
const service = (port: number) => `
const { existsSync } = require("node:fs");
const whenExists = (path, act) => (existsSync(path) ? act() : setTimeout(whenExists, 100, path, act));
const server = require("node:http").createServer((_, response) => response.end());
process.on("SIGTERM", () => whenExists(__filename + ".stop", () => process.exit()));
console.log("<b>opening</b> the ledger");
whenExists(__filename + ".start", () => server.listen(${port}, "127.0.0.1"));
`;

test("the console of a node that is not the coordinator", { skip: chromiumMissing, timeout: 400_000 }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 3 });
  await cluster.startAll();
  const coordinator = cluster.node(cluster.status(cluster.node("n1"))?.coordinator ?? "");
  const [own, other] = cluster.nodes.filter((node) => node !== coordinator);
  assert.ok(own && other);
  await cluster.give(own, configuration(cluster, { resources: "" }));
  const web = await spawnWeb((stop) => t.after(stop), "--socket", own.socketPath, "--dir", cluster.directory);
  const browser = await launchBrowser();
  t.after(() => browser.close());
  const { page, errors } = await openTab(browser, web.link ?? "", { timezoneId: "America/New_York" });
  const dialog = page.getByRole("dialog");
  const finish = async (button: string) => {
    await dialog.getByRole("button", { name: button }).click();
    await dialog.locator("[data-state=done]").waitFor();
    await dialog.getByRole("button", { name: "Close", exact: true }).click();
  };
  const card = page.getByRole("article", { name: `Node ${other.name}` });
  const activity = page.getByRole("region", { name: "Activity" });
  const script = join(cluster.directory, "ledger.cjs");

  await t.test("shows a start and a stop on a third node while they last, and their events", async () => {
    const port = await freePort();
    writeFileSync(script, service(port));
    const parameters = `--param program=${process.execPath} --param arguments=${script} --param readyUrl=http://127.0.0.1:${port}/`;
    await cluster.sh(
      own,
      `systole resource create ledger process ${parameters} --op start timeout=200s --op stop timeout=200s --on ${other.name} --no-wait`,
    );
    await card.getByText("starting").waitFor();
    await activity.getByRole("progressbar").waitFor();
    writeFileSync(`${script}.start`, "");
    await card.getByText("running").waitFor();
    await activity
      .getByRole("list", { name: /Latest events/ })
      .getByText(new RegExp(`ledger.* ${other.name}`))
      .first()
      .waitFor();

    await cluster.sh(own, "systole resource stop ledger");
    await card.getByText("stopping").waitFor();
    writeFileSync(`${script}.stop`, "");
    await cluster.sh(own, "systole resource start ledger");
  });

  await t.test("shows the log as text, and not to a reader", async () => {
    await show(page, "resources/ledger");
    await page.getByRole("button", { name: "Show the log" }).click();
    await page
      .getByRole("group", { name: `Log of ledger on ${other.name}` })
      .getByText("<b>opening</b> the ledger")
      .waitFor();
    assert.deepEqual(await violations(page), []);
    const { token } = JSON.parse(await cluster.sh(own, "systole web token create bob --json"));
    const asReader = { headers: await logIn(web.url, token), body: { resource: "ledger" } };
    assert.deepEqual((await send(`${web.url}/api/resource-logs`, asReader)).outcome, [403, "not-allowed"]);
  });

  await t.test("edits timeouts and properties", async () => {
    await page.getByRole("button", { name: "Edit", exact: true }).first().click();
    const stop = dialog.getByLabel("stop timeout");
    assert.equal(await stop.inputValue(), "200s");
    await stop.fill("77s");
    await dialog.getByRole("button", { name: "Preview" }).click();
    await finish("Apply");
    assert.match(await cluster.sh(own, "systole cib query"), /<op (?=[^>]*name="stop")[^>]*timeout="77s"/);

    await show(page, "");
    await page.getByRole("button", { name: "Properties" }).click();
    await dialog.getByLabel("batch-limit").fill("9");
    await dialog.getByLabel("no-quorum-policy").selectOption("freeze");
    assert.deepEqual(await violations(page), []);
    await dialog.getByRole("button", { name: "Preview" }).click();
    await finish("Apply");
    assert.match(
      await cluster.sh(own, "systole property get batch-limit; systole property get no-quorum-policy"),
      /9\n.*freeze/,
    );
  });

  await t.test("shows times in the browser's zone or a chosen one, which it remembers", async () => {
    const assertZone = async (timeZone: string) => {
      const read = `(({ dateTime, textContent }) => [dateTime, textContent])(document.querySelector(".overview-events time"))`;
      await activity.locator("time").first().waitFor();
      const [instant, text] = await page.evaluate<[string, string]>(read);
      assert.equal(text.slice(-8), new Date(instant).toLocaleTimeString("en-GB", { timeZone }));
    };
    await assertZone("America/New_York");
    await page.getByLabel("Time zone").focus();
    await page.getByLabel("Time zone").selectOption("Australia/Darwin");
    await page.reload();
    await page.getByText("UTC+09:30").waitFor();
    await assertZone("Australia/Darwin");
  });

  await t.test("on a phone, begins with the problem of a lost node, and confirms that it is off", async () => {
    const confirmOnline = {
      headers: await logIn(web.url, web.token),
      body: { action: { action: "confirm-fence", node: other.name } },
    };
    assert.equal((await send(`${web.url}/api/action/preview`, confirmOnline)).status, 409);
    await cluster.sh(own, "systole resource stop power");
    await page.setViewportSize(PHONE);
    await cluster.powerOff(other);
    await card.getByText("unclean").first().waitFor();
    const problems = await page
      .getByRole("region", { name: "Problems" })
      .getByRole("heading", { level: 3 })
      .first()
      .boundingBox();
    assert.ok(problems !== null && problems.y + problems.height < PHONE.height);

    await card.getByLabel(/More/).click();
    await page.getByRole("button", { name: "Confirm that it is off" }).click();
    await dialog.getByText("will run twice").waitFor();
    assert.ok(await dialog.getByRole("button", { name: `${other.name} is off` }).isDisabled());
    await dialog.getByLabel(`Type ${other.name} to confirm`).fill(other.name);
    await finish(`${other.name} is off`);
    await card.getByText("offline").waitFor();
    assert.deepEqual(errors, []);
  });
});
