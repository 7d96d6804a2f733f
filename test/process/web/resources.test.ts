// The views of resources, changes and plugins on a real cluster; hostile text and passwords in every view.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Page } from "playwright-core";
import { eventually } from "../../eventually.ts";
import { operatorChanges } from "../../lab/history.ts";
import { chromiumMissing, DESKTOP, PHONE, show, WAIT_TIMEOUT_MS } from "./browser.ts";
import { type Console, startConsole } from "./harness.ts";
import { addHostileResources, LONG_ID, MARKUP, PASSWORDS } from "./hostile.ts";
import { brokenWords } from "./line-breaks.ts";

const limit = { timeout: 3 * WAIT_TIMEOUT_MS };
const card = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const leaked = (text: string): string[] => Object.values(PASSWORDS).filter((password) => text.includes(password));

/** Collects all that the server sends to the page: responses, and the messages of the feed. */
async function recordTraffic(page: Page): Promise<string[]> {
  const received: string[] = [];
  await page.route(/\/api\/(?!feed)/, async (route) => {
    const response = await route.fetch();
    received.push(await response.text());
    await route.fulfill({ response });
  });
  const protocol = await page.context().newCDPSession(page);
  protocol.on("Network.eventSourceMessageReceived", ({ data }) => received.push(data));
  await protocol.send("Network.enable");
  await page.locator("main h1").waitFor();
  await page.reload();
  return received;
}

describe("resources, changes and plugins in the console", { skip: chromiumMissing }, () => {
  let web: Console;
  let stop = async (): Promise<void> => {};
  after(() => stop());
  before(async () => {
    web = await startConsole((cleanup) => {
      stop = cleanup;
    });
    await addHostileResources(web.client);
    await eventually(
      async () => (await web.client.status()).failedOperations.some(({ resource }) => resource === LONG_ID),
      "the start fails",
    );
  }, limit);

  test("a search leads to a resource, with its reasons, dependencies and durations", limit, async () => {
    const { page, errors } = await web.open("reader");
    await show(page, "resources");
    await page.getByRole("searchbox").fill("basket");
    await page.getByRole("link", { name: "catalogue" }).waitFor({ state: "detached" });
    await page.getByRole("link", { name: "shop", exact: true }).press("Enter");
    await card(page, "Why").getByText("shop-with-database").first().waitFor();
    await card(page, "Operations")
      .getByRole("row", { name: /^basket start .*\d %/ })
      .waitFor();
    const boxes = await card(page, "Dependencies").locator(".graph-box").all();
    const [shop, database] = await Promise.all(boxes.map((box) => box.boundingBox()));
    assert.ok(shop && database && database.x + database.width < shop.x, "the dependency is on the left");
    await card(page, "Dependencies").getByRole("link", { name: "database-everywhere" }).click();
    await card(page, "Operations of database").getByRole("rowheader", { name: "promote", exact: true }).waitFor();
    await page.goBack();
    await page.goBack();
    await page.getByRole("heading", { name: "1 resource" }).waitFor();
    assert.deepEqual(errors, []);
    await page.context().close();
  });

  test("hostile text stays text in every view, and a reader receives no password", limit, async () => {
    const { page, errors } = await web.open("reader", { viewport: PHONE });
    const received = await recordTraffic(page);
    const history = await operatorChanges(web.client);
    const [created, updated] = history.slice(-5).map(({ number }) => `changes/${number}`);
    const withMarkup = ["", "resources/talker", `resources/${LONG_ID}`, "changes", created, "timeline"];
    withMarkup.push("plugins", "plugins/hostile", `resources/${encodeURIComponent(MARKUP)}`);
    for (const path of [...withMarkup, updated, "resources", "nodes", "nodes/n1", "incidents", "what-if"]) {
      await show(page, path ?? "");
      if (withMarkup.includes(path)) await page.locator("main", { hasText: MARKUP }).waitFor();
      assert.equal(await page.locator("[data-injected]").count(), 0, path);
      assert.doesNotMatch((await page.locator("main").textContent()) ?? "", /\u202E|(?![\n\t])\p{Cc}/u, path);
      const width = await page.evaluate<number>("document.documentElement.scrollWidth");
      assert.ok(width <= PHONE.width, `${path} is ${width} pixels wide`);
    }
    await show(page, "resources/talker");
    await card(page, "Parameters")
      .getByRole("row", { name: /pin hidden/ })
      .waitFor();
    const trace = `fetch("/api/plugin-calls", { method: "POST", headers: { "content-type": "application/json" },
      body: JSON.stringify({ kind: "resource-agent", name: "hostile" }) }).then(({ status }) => status)`;
    assert.equal(await page.evaluate(trace), 403);
    assert.ok(
      received.some((text) => text.includes('"snapshot"')),
      "the feed was recorded",
    );
    assert.ok(
      received.some((text) => text.includes("@localhost/shop")),
      "the queries were recorded",
    );
    assert.deepEqual(leaked(received.join()), []);
    assert.deepEqual(errors, []);
    await page.context().close();
  });

  test("an administrator traces a plugin's calls, without the password in their arguments", limit, async () => {
    const { page, errors } = await web.open();
    await show(page, "plugins/hostile");
    await card(page, "About")
      .getByText(/^sha512-/)
      .waitFor();
    await page.getByRole("button", { name: "Start the trace" }).click();
    const call = card(page, "Live trace").locator("details", { hasText: "monitor talker on n1" }).last();
    await call.locator("summary").press("Enter");
    const text = (await call.textContent()) ?? "";
    assert.match(text, /run\("echo", .*<img data-injected/);
    assert.deepEqual(leaked(text), []);
    assert.equal(await page.locator("[data-injected]").count(), 0);
    assert.deepEqual(errors, []);
    await page.context().close();
  });

  test("a failure shows its exit code to everybody, and the service's output to administrators", limit, async () => {
    const parameters = { program: "sh", arguments: "-c 'echo record of Ann | tr A-Z a-z; exit 3'" };
    const crash = { id: "crash", agent: "process", parameters, meta: { "migration-threshold": "1" }, on: ["n1"] };
    await (await web.client.resources.create(crash)).apply();
    const incident = await eventually(async () => {
      const { incidents } = await web.client.diagnostics.incidents();
      return incidents.find(({ title }) => title.includes("crash"));
    }, "it has failed");

    for (const role of ["administrator", "reader"] as const) {
      const { page, errors } = await web.open(role);
      const received = await recordTraffic(page);
      const cause = role === "administrator" ? /exit code 3.*record of ann/ : /exit code 3/;
      const places = [
        ["", card(page, "Problems")],
        ["nodes/n1", card(page, "Problems")],
        ["resources/crash", card(page, "Failures")],
        ["timeline", page],
        [`incidents/${incident.id}`, page],
      ] as const;
      for (const [path, place] of places) {
        await show(page, path);
        await place.getByText(cause).first().waitFor();
      }
      assert.deepEqual(errors, []);
      // The administrator's page stays open, so that both feeds are active at once.
      if (role === "reader") assert.doesNotMatch(received.join(), /record of ann/);
    }
    await Promise.all(web.browser.contexts().map((context) => context.close()));
  });

  test("no view breaks a word that fits a line, on a phone or a desktop", limit, async () => {
    const { page } = await web.open();
    const { incidents } = await web.client.diagnostics.incidents();
    const paths = [
      ...["", "resources", "resources/talker", "resources/database-everywhere", `resources/${LONG_ID}`, "nodes"],
      ...["nodes/n1", "timeline", "what-if", "changes", "plugins", "plugins/process"],
      ...incidents.map(({ id }) => `incidents/${id}`),
    ];

    for (const viewport of [PHONE, DESKTOP]) {
      await page.setViewportSize(viewport);
      for (const path of paths) {
        await show(page, path);
        const place = `"${path}" at ${viewport.width} pixels`;
        assert.deepEqual(await brokenWords(page), [], place);
        assert.ok((await page.evaluate<number>("document.documentElement.scrollWidth")) <= viewport.width, place);
      }
    }
    await page.context().close();
  });
});
