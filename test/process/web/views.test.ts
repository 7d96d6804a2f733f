// Every view, live and in a report: accessible, within a phone's width, and reachable by keyboard.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { readAsset } from "../../../runtime/web/assets.ts";
import { chromiumMissing, DESKTOP, openTab, PHONE, show, violations } from "./browser.ts";
import { BUILT_PROGRAM, startConsole } from "./harness.ts";

const PASSWORD = "correct-horse-battery";
const HOSTILE = "</script><!--<script>window.hacked=1</script>";
const VIEWS = [
  ...["", "resources", "resources/database-everywhere", "resources/web", "nodes", "nodes/n1", "timeline"],
  ...["what-if", "what-if/n1", "changes", "plugins"],
];

test("the script is under 200 kB compressed", () => {
  assert.ok(gzipSync(readAsset("console.js")).length < 200_000);
});

test("the views of the console", { skip: chromiumMissing, timeout: 600_000 }, async (t) => {
  const { demo, client, browser, open } = await startConsole((stop) => t.after(stop));
  const parameters = { addresses: "n3=127.0.0.1", username: "admin", password: PASSWORD, pcmk_host_list: "n3" };
  const device = await client.fenceDevices.create({ id: "bmc", agent: "ipmi", parameters, disabled: true });
  await device.apply({ reason: HOSTILE });
  await (await client.fenceDevices.delete("bmc")).apply();
  await client.fencing.fence("n2", { action: "off", confirmNode: async () => true });
  const { page, errors } = await open();

  await t.test("have no serious violation, light on a desktop and dark on a phone", async () => {
    for (const [colorScheme, viewport] of [
      ["light", DESKTOP],
      ["dark", PHONE],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(viewport);
      await show(page, "timeline");
      const incident = await page
        .getByRole("region", { name: "Incidents" })
        .getByRole("link")
        .first()
        .getAttribute("href");
      for (const view of [...VIEWS, incident?.slice(2) ?? ""]) {
        await show(page, view);
        const name = `${view} ${colorScheme}`;
        assert.notEqual(await page.locator("main h1").textContent(), "Not found", name);
        assert.deepEqual(await violations(page), [], name);
        assert.ok((await page.evaluate<number>("document.documentElement.scrollWidth")) <= viewport.width, name);
      }
    }
    assert.deepEqual(errors, []);
  });

  await t.test("are reached by keyboard", async () => {
    await show(page, "");
    await page.reload();
    await page.locator("main h1").waitFor();
    // The skip link, the theme, Overview, Resources.
    for (const key of ["Tab", "Tab", "Tab", "Tab", "Enter"]) await page.keyboard.press(key);
    await page.getByRole("heading", { level: 1, name: "Resources" }).waitFor();
    await page.locator("main:focus").waitFor();
    for (let presses = 0; (await page.evaluate("document.activeElement.textContent")) !== "web"; presses += 1) {
      assert.ok(presses < 30, "the link to web takes the focus");
      await page.keyboard.press("Tab");
    }
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { level: 1, name: "web" }).waitFor();
  });

  await t.test("open offline from a report, without secrets or buttons", async () => {
    const file = join(demo.directory, "cluster.html");
    const socket = demo.nodes[0]?.socketPath ?? "";
    await promisify(execFile)(process.execPath, [BUILT_PROGRAM, "report", "--html", file, "--socket", socket]);
    assert.equal(statSync(file).mode & 0o777, 0o600);
    assert.ok(!readFileSync(file, "utf8").includes(PASSWORD));
    const report = await openTab(browser, pathToFileURL(file).href, { offline: true });
    for (const view of VIEWS) {
      await show(report.page, view);
      assert.deepEqual(await report.page.locator("main [role=alert] .callout").allTextContents(), [], view);
      assert.equal(await report.page.getByRole("button", { name: /^(Create|Add|Stop|Undo|Standby)/ }).count(), 0, view);
    }
    await show(report.page, "changes");
    await report.page.getByText(HOSTILE).waitFor();
    await show(report.page, "timeline");
    await report.page.getByRole("region", { name: "Incidents" }).getByRole("link").first().click();
    await report.page.getByText("Downtime").first().waitFor();
    assert.equal(await report.page.evaluate("window.hacked"), undefined);
    assert.deepEqual(report.errors, []);
  });
});
