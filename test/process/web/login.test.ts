// Login, logout and revocation in the browser. They need no node.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { issueToken, type TokenRecord } from "../../../runtime/web/auth/token.ts";
import { startWeb, type WebServer } from "../../../runtime/web/server.ts";
import { chromiumMissing, launchBrowser, openTab, violations } from "./browser.ts";

describe("the login", { skip: chromiumMissing, timeout: 300_000 }, () => {
  const stored = new Map<string, TokenRecord>();
  let web: WebServer;
  let browser: Browser;
  before(async () => {
    web = await startWeb({ sockets: ["/nonexistent/control.sock"], findToken: (id) => stored.get(id) });
    browser = await launchBrowser();
  });
  after(() => Promise.all([web?.close(), browser?.close()]));

  const account = async (page: Page) => `${await page.locator(".account p").textContent()}`;
  const enter = async (page: Page, token: string) => {
    await page.getByLabel("Token").fill(token);
    await page.keyboard.press("Enter");
  };

  test("a link logs in and leaves the address bar; the session lasts until the logout, in every tab", async () => {
    const { page, errors } = await openTab(browser, web.loginLink("alice", "administrator"));
    assert.match(await account(page), /aliceAdministrator/);
    assert.equal(page.url(), `${web.url}/#/`);
    assert.equal(await page.evaluate("document.cookie"), "");
    const second = await page.context().newPage();
    await page.evaluate("window.openForm = true");
    const checked = page.waitForResponse(/\/api\/session$/);
    await second.goto(web.loginLink("alice", "administrator"));
    assert.match(await account(second), /alice/);
    await checked;
    assert.equal(await page.evaluate("window.openForm"), true, "the same user's login reloads no other tab");
    await second.getByRole("button", { name: "Log out" }).click();
    for (const tab of [page, second]) await tab.getByLabel("Token").waitFor();
    await page.goto(web.loginLink("dave", "reader"));
    assert.match(await account(page), /dave/, "a link works in an open tab");
    assert.deepEqual(errors, []);
  });

  test("a reader pastes a token, and is told when it is revoked", async () => {
    const { token, record } = issueToken({ name: "<b>bob</b>", role: "reader" }, Date.now(), 3_600_000);
    stored.set(record.id, record);
    const { page, errors } = await openTab(browser, `${web.url}/#/timeline`);
    await enter(page, token.slice(0, -1));
    await page.getByRole("alert").getByText("not valid").waitFor();
    assert.deepEqual(await violations(page), []);
    await enter(page, ` ${token} `);
    assert.match(await account(page), /<b>bob<\/b>Read-only/);
    assert.equal(page.url(), `${web.url}/#/timeline`);
    stored.delete(record.id);
    await page.getByRole("alert").getByText("revoked").waitFor();
    assert.equal(await page.getByRole("navigation").count(), 0);
    assert.deepEqual(errors, []);
  });

  test("a server that does not respond at the start is named, and tried again", async () => {
    const { page } = await openTab(browser, "about:blank");
    await page.route("**/api/**", (route) => route.abort());
    await page.goto(web.loginLink("alice", "administrator"));
    await page.getByRole("alert").getByText("did not respond").waitFor();
    await page.unrouteAll();
    assert.match(await account(page), /alice/);
  });
});
