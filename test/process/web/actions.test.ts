// Changes through the console against real nodes: first its routes, then its dialog in a browser.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { formatXml } from "../../../runtime/formats/xml.ts";
import type { Action, Outcome, PreviewResponse } from "../../../runtime/web/actions/contract.ts";
import { eventually } from "../../eventually.ts";
import { operatorChanges } from "../../lab/history.ts";
import { chromiumMissing, show, violations } from "./browser.ts";
import { type Console, startConsole } from "./harness.ts";
import { logIn, send } from "./http-client.ts";

const LIMIT = { timeout: 300_000 };
const kind = "resource-agent";

describe("changes through the console", { skip: chromiumMissing }, () => {
  let running: Console;
  let alice: Awaited<ReturnType<typeof session>>;
  const stops: (() => Promise<void>)[] = [];
  after(() => Promise.all(stops.map((stop) => stop())));
  before(async () => {
    running = await startConsole((stop) => stops.push(stop));
    alice = await session("alice");
    await eventually(
      async () => (await alice.post("query/editForm", { id: "web" })).base,
      "the console follows a node",
    );
  }, LIMIT);

  /** Logs a user in over HTTP. `run` previews and applies an action, and `received` has the body of every response. */
  async function session(name: string, role: "administrator" | "reader" = "administrator") {
    const { url, token } = running;
    const headers = await logIn(url, token(name, role));
    const received: string[] = [];
    const post = async (path: string, body: unknown) => {
      const { json, bytes } = await send(`${url}/api/${path}`, { headers, body });
      received.push(`${bytes}`);
      return json;
    };
    const preview = async (action: Action): Promise<PreviewResponse> => {
      const response = await post("action/preview", { action });
      assert.ok(response.id, JSON.stringify(response));
      return response;
    };
    const apply = async ({ id }: PreviewResponse, options: object = {}): Promise<Outcome> => {
      let outcome: Outcome = await post("action/apply", { id, ...options });
      await eventually(async () => {
        if (outcome.state === "running") outcome = await post("action/outcome", { id });
        return outcome.state !== "running";
      }, "the action ends");
      return outcome;
    };
    const run = async (action: Action) => {
      const outcome = await apply(await preview(action));
      assert.equal(outcome.state, "done", JSON.stringify(outcome));
    };
    return { post, preview, apply, run, received };
  }

  const configuration = async () =>
    formatXml((await running.client.connection.call("cib-query", {})).element.children[0]!);
  const lastChange = async () => (await operatorChanges(running.client)).at(-1)!;
  const changeElsewhere = (value: string) => running.client.options.setProperty("batch-limit", value).apply();

  test("a preview is applied once, by its holder alone, who is named in the history", LIMIT, async () => {
    const preview = await alice.preview({ action: "restart", resource: "web" });
    assert.deepEqual(
      preview.steps.map(({ verb, subject, interrupts }) => [verb, subject, interrupts]),
      [["Restart", "web", true]],
    );
    const { number } = await lastChange();
    assert.equal((await (await session("carol")).apply(preview)).state, "stale");
    assert.equal((await (await session("bob", "reader")).post("action/apply", { id: preview.id })).code, "not-allowed");
    const outcomes = await Promise.all([1, 2].map(() => alice.apply(preview, { reason: "ticket 7" })));
    assert.deepEqual(
      outcomes.map(({ state }) => state),
      ["done", "done"],
    );
    const last = await lastChange();
    assert.equal((await operatorChanges(running.client)).at(-2)?.number, number);
    assert.match(`${last.who} ${last.why}`, /alice.*ticket 7/);
  });

  test("another change makes a preview and an open form stale", LIMIT, async () => {
    const { base } = await alice.post("query/editForm", { id: "web" });
    const previews = [
      await alice.preview({ action: "stop", resource: "web" }),
      await alice.preview({ action: "delete", kind, resource: "web" }),
    ];
    const { version } = await changeElsewhere("20");
    for (const preview of previews) assert.equal((await alice.apply(preview)).state, "stale");
    const action = { action: "update", kind, resource: "web", parameters: {}, meta: { priority: "1" } };
    assert.equal((await alice.post("action/preview", { action, base })).code, "stale");
    assert.equal((await lastChange()).version.epoch, version.epoch);
  });

  test("no response has a secret, and an edit keeps those that it does not replace", LIMIT, async () => {
    const device = { kind: "fence-device", resource: "switch", meta: {} } as const;
    // Disabled, so nothing connects to this address.
    const parameters = {
      address: "127.0.0.1",
      username: "ann",
      privacyPassword: "hunter2-first",
      password: "hunter2-kept",
      pcmk_host_list: "n1",
    };
    await alice.run({ action: "create", ...device, agent: "pdu", parameters, disabled: true });
    const embedded = { program: "/bin/true", arguments: "--password hunter2-inside" };
    await alice.run({
      action: "create",
      kind,
      resource: "job",
      agent: "process",
      parameters: embedded,
      meta: {},
      disabled: true,
    });
    for (const [id, hidden] of [
      ["switch", "password,privacyPassword"],
      ["job", "arguments"],
    ]) {
      const form: { parameters: { name: string; isHidden?: true }[] } = await alice.post("query/editForm", { id });
      assert.equal(form.parameters.flatMap(({ name, isHidden }) => (isHidden ? name : [])).join(), hidden);
    }
    const update = (changed: Record<string, string>) => ({ action: "update", ...device, parameters: changed }) as const;
    assert.equal(
      (await alice.post("action/preview", { action: update({ password: "******" }) })).code,
      "secrets-missing",
    );
    assert.ok(
      (
        await alice.post("action/preview", {
          action: update({ password: "hunter2-typo", pcmk_settle_time: "hunter2-typo" }),
        })
      ).code,
    );
    await alice.run(update({ username: "bea", privacyPassword: "hunter2-second" }));
    assert.deepEqual((await configuration()).match(/hunter2-\w+|\*{6}/g), [
      "hunter2-second",
      "hunter2-kept",
      "hunter2-inside",
    ]);
    await alice.run({ action: "undo", number: (await lastChange()).number });
    await alice.run({ action: "delete", kind: "fence-device", resource: "switch" });
    await alice.run({ action: "delete", kind, resource: "job" });
    assert.deepEqual(
      alice.received.filter((text) => text.includes("hunter2")),
      [],
    );
  });

  test("a resource that cannot start is reported as failed, and can be deleted", LIMIT, async () => {
    const parameters = { program: "/nonexistent/program" };
    const preview = await alice.preview({
      action: "create",
      kind,
      resource: "broken",
      agent: "process",
      parameters,
      meta: {},
    });
    assert.equal((await alice.apply(preview)).state, "failed");
    const cleanup = await alice.preview({ action: "cleanup", resource: "broken" });
    assert.equal((await alice.apply(cleanup)).state, "failed");
    await alice.run({ action: "delete", kind, resource: "broken" });
  });

  test("a resource is created through its form, runs, and is undone", LIMIT, async () => {
    const { page, errors } = await running.open();
    const dialog = page.getByRole("dialog");
    const click = (name: string) => dialog.getByRole("button", { name, exact: true }).click();
    const outcome = async () => dialog.locator(".action-outcome:not([data-state=running])").getAttribute("data-state");
    const find = async () => (await running.client.status()).resources.find(({ id }) => id === "mail");
    await show(page, "");
    await page.getByRole("button", { name: "Add resource" }).press("Enter");
    await dialog.getByRole("button", { name: /^dummy/ }).waitFor();
    await page.keyboard.type("dummy\n");
    await dialog.getByLabel("delay").waitFor();
    await page.keyboard.type("mail");
    await dialog.getByLabel("delay").fill("1ms");
    assert.deepEqual(await violations(page), []);
    await page.keyboard.press("Enter");
    await dialog.getByText("systole resource create mail dummy --param delay=1ms").waitFor();
    assert.deepEqual(await violations(page), []);
    await changeElsewhere("21");
    await click("Apply");
    assert.equal(await outcome(), "stale");
    assert.equal(await find(), undefined);
    await click("Preview again");
    await click("Apply");
    assert.equal(await outcome(), "done");
    assert.deepEqual(
      (await find())?.activities.map(({ role }) => role),
      ["Started"],
    );
    await page.keyboard.press("Escape");
    await page.locator("button:focus", { hasText: "Add resource" }).waitFor();

    await show(page, "changes");
    await page.getByTitle(`Undo change ${(await lastChange()).number}`, { exact: true }).click();
    await click("Apply");
    assert.equal(await outcome(), "done");
    await eventually(async () => (await find()) === undefined, "the resource is gone");
    assert.deepEqual(errors, []);
    await page.close();
  });

  test("a reader sees no button that changes anything", LIMIT, async () => {
    const { page } = await running.open("reader");
    for (const path of ["", "changes"]) {
      await show(page, path);
      assert.equal(await page.locator("[aria-haspopup=dialog]").count(), 0, path);
    }
    await page.close();
  });

  test("a fence needs the node's name, and is refused if it would now cost the quorum", LIMIT, async () => {
    // The console follows the coordinator or n1, and could not see the fence of its own node.
    const { coordinator } = await running.client.status();
    const [first, second] = coordinator === "n3" ? ["n2", "n3"] : ["n3", "n2"];
    const [one, other] = [
      await alice.preview({ action: "fence", node: first, power: "off" }),
      await alice.preview({ action: "fence", node: second, power: "off" }),
    ];
    assert.deepEqual(other.risks, []);
    assert.equal((await alice.apply(one, { confirmation: second })).code, "not-confirmed");
    assert.equal((await alice.apply(one, { confirmation: first })).state, "done");
    await eventually(async () => (await running.client.status()).quorum.votes === 2, "the node has left");
    assert.equal((await alice.apply(other, { confirmation: second })).state, "stale");
    const again = await alice.preview({ action: "fence", node: second, power: "off" });
    assert.equal(again.risks[0]?.code, "quorum-lost");
  });
});
