// The console of the real demo, as a new user meets it: the link from `npm start`, the buttons that break a node, and
// the banners.

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { connectApi } from "../../../runtime/client/connection.ts";
import { findProcesses, signalProcess } from "../../../runtime/os/processes/find.ts";
import { eventually } from "../../eventually.ts";
import { chromiumMissing, launchBrowser, openTab, show, type Tab, WAIT_TIMEOUT_MS } from "./browser.ts";
import { BUILT_PROGRAM } from "./harness.ts";

/** A browser that competes for the CPU must not get a node fenced. */
const DETECTION_TIMEOUT_MS = 3_000;
const TEST = { timeout: 2 * WAIT_TIMEOUT_MS };

describe("the console of the demo", { skip: chromiumMissing }, () => {
  let directory: string;
  let demo: ChildProcess;
  let output = "";
  let browser: Browser | undefined;
  let tab: Tab;
  let page: Page;

  const printed = (pattern: RegExp) =>
    eventually(() => pattern.exec(output)?.[1], `${pattern}`, { timeoutMs: WAIT_TIMEOUT_MS, state: () => output });
  const processes = () => findProcesses({ marker: `SYSTOLE_TEST_RUN=${directory}` });
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const banner = (text: string) => page.locator(".banners", { hasText: text });
  const isLive = () => page.getByText(/^Live from/).waitFor();
  const followedNode = async () => (await page.getByText(/^Live from/).textContent())?.split(" ").at(-1);
  const card = (node: string) => page.locator("main .overview-node", { has: button(`Kill ${node}`) });
  const runsWeb = (node: string) => card(node).getByRole("link", { name: /^web\b/ });

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), "systole-test-"));
    demo = spawn(process.execPath, [BUILT_PROGRAM, "demo", "--detection-timeout", `${DETECTION_TIMEOUT_MS}`], {
      env: { ...process.env, TMPDIR: directory, SYSTOLE_TEST_RUN: directory },
      stdio: ["ignore", "pipe", "inherit"],
    });
    demo.stdout?.setEncoding("utf8").on("data", (text: string) => {
      output += text;
    });
    browser = await launchBrowser();
    tab = await openTab(browser, await printed(/Web console: (\S+)\n/));
    page = tab.page;
  }, TEST);

  after(async () => {
    for (let left = await processes(); left.length > 0; left = await processes())
      for (const identity of left) signalProcess(identity, "SIGKILL");
    await browser?.close();
    rmSync(directory, { recursive: true, force: true });
  }, TEST);

  test("a killed node's service fails over, and the incident is explained", TEST, async () => {
    const url = await printed(/web will answer at (\S+)\n/);
    const servingNode = () =>
      fetch(url, { signal: AbortSignal.timeout(WAIT_TIMEOUT_MS) }).then(
        async (response) => /"node":"(\w+)"/.exec(await response.text())?.[1],
        () => undefined,
      );
    const victim = await eventually(servingNode, "web answers");
    await runsWeb(victim).waitFor();
    await button(`Kill ${victim}`).click();
    await button(`Start ${victim}`).waitFor();
    const heir = await eventually(async () => {
      const node = await servingNode();
      return node !== victim && node;
    }, "web answers from another node");
    await runsWeb(heir).waitFor();
    await runsWeb(victim).waitFor({ state: "detached" });

    await show(page, "timeline");
    await page.getByRole("region", { name: "Incidents" }).getByRole("link", { name: victim }).first().click();
    await page.getByText("Downtime", { exact: true }).waitFor();
    await show(page, "");
    await button(`Start ${victim}`).click();
    await card(victim).getByText("Online").waitFor();
  });

  test("a running node is restarted", TEST, async () => {
    const socket = await printed(/--socket (\S+)\n/);
    const pidOfN1 = async () => {
      const connection = await connectApi(socket).catch(() => undefined);
      connection?.close();
      return connection?.hello.pid;
    };
    const first = await eventually(pidOfN1, "n1 responds");
    await button("Restart n1").click();
    await eventually(async () => ((await pidOfN1()) ?? first) !== first, "n1 has a new process");
    await page.getByText("The cluster is healthy").waitFor();
  });

  test("a node that is cut off is fenced, and the console follows the majority", TEST, async () => {
    const followed = await followedNode();
    await button(`Cut ${followed}`).click();
    // Nothing but the fence device switches it off.
    await button(`Start ${followed}`).waitFor();
    await page.getByText(new RegExp(`^Live from (?!${followed})`)).waitFor();
    await page.locator(".banners .callout").waitFor({ state: "detached" });
    await button(`Heal ${followed}`).click();
    await button(`Cut ${followed}`).waitFor();
  });

  test("a hidden tab closes its stream, and catches up when it is shown", TEST, async () => {
    const setHidden = (hidden: boolean) =>
      page.evaluate(`Object.defineProperty(document, "hidden", { value: ${hidden}, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"))`);
    const closed = page.waitForEvent("requestfailed", (request) => request.url().endsWith("/api/feed"));
    await setHidden(true);
    await closed;
    await banner("Updates are paused").waitFor();
    await setHidden(false);
    await isLive();
  });

  test("lost quorum and a frozen node are announced", TEST, async () => {
    const lost = await followedNode();
    await button(`Kill ${lost}`).click();
    await banner("has no quorum").waitFor();
    const last = await followedNode();
    assert.notEqual(last, lost);
    await button(`Freeze ${last}`).click();
    await banner(`Node ${last} has not responded`).waitFor();
    await page.locator("main.stale").waitFor();
    await button(`Resume ${last}`).click();
    await isLive();
  });

  test("a frozen server is noticed, and so is its return", TEST, async () => {
    demo.kill("SIGSTOP");
    await banner("No connection to the console's server").waitFor();
    await page.locator("main.stale").waitFor();
    demo.kill("SIGCONT");
    await isLive();
  });

  test("the demo ends with a page open, and leaves nothing behind", TEST, async () => {
    const exited = once(demo, "exit");
    demo.kill("SIGTERM");
    assert.deepEqual(await exited, [0, null]);
    await banner("No connection to the console's server").waitFor();
    assert.deepEqual(await processes(), []);
    assert.deepEqual(readdirSync(directory), []);
    assert.deepEqual(tab.errors, []);
  });
});
