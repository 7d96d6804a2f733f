// The timeline and the page of an incident, in a browser on the demo's real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../eventually.ts";
import { chromiumMissing, show, violations } from "./browser.ts";
import { startConsole } from "./harness.ts";

test("events are searched and follow the cluster; an operator's fence is an incident", {
  skip: chromiumMissing,
  timeout: 300_000,
}, async (t) => {
  const { client, open } = await startConsole((stop) => t.after(stop));
  const { page, errors } = await open("reader");
  const events = page.getByRole("region", { name: "Events" });
  const rows = events.getByRole("listitem");
  const allRowsMatch = (pattern: RegExp) =>
    eventually(async () => {
      const texts = await rows.allTextContents();
      return texts.length > 0 && texts.every((text) => pattern.test(text));
    }, `all events match ${pattern}`);

  await show(page, "timeline?resource=web");
  await allRowsMatch(/\bweb\b/);
  await events.getByLabel("Resource", { exact: true }).selectOption("");

  const transitions = rows.filter({ hasText: /transition \d+/i });
  await events.getByLabel("Transitions").selectOption("shown");
  await transitions.first().waitFor();
  await show(page, "timeline");
  await eventually(async () => (await rows.count()) > 0 && (await transitions.count()) === 0, "transitions are hidden");

  await events.getByRole("searchbox").fill("being FENCED");
  await events.getByText("No events match").waitFor();

  const { coordinator } = await client.status();
  const target = coordinator === "n3" ? "n2" : "n3";
  await client.fencing.fence(target);
  await allRowsMatch(new RegExp(`${target} is being fenced`));
  await events.getByText(`No events from ${target}`).waitFor();
  await events.getByRole("searchbox").fill("");
  await events.getByLabel("Severity").selectOption("warning");
  await allRowsMatch(/warning|error/);
  assert.match(page.url(), /#\/timeline\?severity=warning$/);

  await page.getByRole("region", { name: "Incidents" }).getByRole("link", { name: target }).press("Enter");
  await page.getByRole("rowheader", { name: `Fence ${target}` }).waitFor();
  assert.deepEqual(await violations(page), []);
  const { incident } = await client.diagnostics.incident("last");
  assert.deepEqual(
    incident.faults.map(({ kind }) => kind),
    ["node-fenced"],
    JSON.stringify(incident.faults),
  );

  await show(page, "incidents/20200101-000000-n1");
  await page.getByRole("alert").getByText("no incident").waitFor();
  assert.deepEqual(errors, []);
});
