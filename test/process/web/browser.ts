// Debian's Chromium, driven by Playwright.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

/** Allows for a machine that runs other tests at the same time. */
export const WAIT_TIMEOUT_MS = 90_000;

export const DESKTOP = { width: 1360, height: 900 };
export const PHONE = { width: 375, height: 760 };

/** The headless shell is the same engine without the browser's own interface, which costs CPU time. */
const executablePath = ["chromium-headless-shell", "chromium"]
  .flatMap((name) => (process.env["PATH"] ?? "").split(delimiter).map((directory) => join(directory, name)))
  .find(existsSync);

/** The reason to skip a test. */
export const chromiumMissing = executablePath === undefined && "chromium is not installed (Debian: chromium)";

export function launchBrowser(): Promise<Browser> {
  assert.ok(executablePath);
  // No name is resolved, so that the browser contacts nothing but the test's servers.
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.*",
  ];
  return chromium.launch({ executablePath, args });
}

export interface Tab {
  readonly page: Page;
  /** Uncaught exceptions and violations of the content security policy. */
  readonly errors: readonly string[];
}

/** A page with cookies of its own. */
export async function openTab(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Tab> {
  const context = await browser.newContext({ viewport: DESKTOP, locale: "en-US", ...options });
  context.setDefaultTimeout(WAIT_TIMEOUT_MS);
  const page = await context.newPage();
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("console", (message) => {
    if (/Content Security Policy/i.test(message.text())) errors.push(message.text());
  });
  await page.goto(url);
  return { page, errors };
}

/** Opens a view, such as `resources/web`, and waits until its queries are answered. */
export async function show(page: Page, path: string): Promise<void> {
  await page.locator("main h1").waitFor();
  await page.evaluate(`new Promise((resolve) => {
    location.hash = ${JSON.stringify(`#/${path}`)};
    requestAnimationFrame(() => requestAnimationFrame(resolve));
  })`);
  await page.locator("main h1").waitFor();
  await page.locator("main .loading").first().waitFor({ state: "detached" });
}

/** The serious and critical findings of axe. */
export async function violations(page: Page): Promise<string[]> {
  if (await page.evaluate("window.axe === undefined")) await page.evaluate(axe.source);
  const results = await page.evaluate<axe.AxeResults>(`axe.run({ resultTypes: ["violations"] })`);
  return results.violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}
