// `systole what-if` and its view, on the demo's real nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { WhatIfReport } from "../../../runtime/client/mod.ts";
import { eventually } from "../../eventually.ts";
import { systole } from "../../unit/cli/fake-node.ts";
import { chromiumMissing, PHONE, show, violations } from "./browser.ts";
import { startConsole } from "./harness.ts";

test("what-if", { skip: chromiumMissing, timeout: 600_000 }, async (t) => {
  const { demo, client, open } = await startConsole((stop) => t.after(stop));
  const run = (...words: string[]) =>
    systole(["what-if", ...words], { env: { SYSTOLE_SOCKET: demo.nodes[0]?.socketPath ?? "" } });
  const { page, errors } = await open("reader");
  let requests = 0;
  page.on("request", (request) => {
    if (request.url().endsWith("/query/whatIf")) requests += 1;
  });
  const card = (node: string) => page.getByRole("region", { name: `If ${node} fails` });
  const outdated = page.getByRole("status").filter({ hasText: "Outdated" });

  await t.test("a healthy cluster survives each loss", async () => {
    assert.equal((await run()).code, 0);
    assert.equal(JSON.parse((await run("n9", "--json")).out).error.code, "not-found");
    await show(page, "what-if");
    for (const { name } of demo.nodes) await card(name).getByText("Survived", { exact: true }).waitFor();
  });

  await t.test("a pinned service outdates the prediction, and then makes one loss fatal", async () => {
    await (await client.resources.move("web", { to: "n2" })).apply();
    for (const node of ["n1", "n3"]) await (await client.resources.move("web", { from: node })).apply();
    await outdated.waitFor();
    await card("n2").getByText("Not survived").waitFor();
    await outdated.waitFor({ state: "detached" });
    const { code, out } = await run("--json");
    const report: WhatIfReport = JSON.parse(out);
    assert.equal(code, 1);
    assert.deepEqual(
      report.losses.map(({ isSurvived }) => isSurvived),
      [true, false, true],
    );
    assert.equal(report.losses[1]?.effects[0]?.reasons[0]?.code, "location-ban");
    assert.equal((await run("n1")).code, 0);
    assert.deepEqual(await violations(page), []);
  });

  await t.test("the details open by keyboard without another prediction, and fit a phone", async () => {
    const before = requests;
    await card("n2").getByRole("link").press("Enter");
    await page.getByRole("region", { name: "Affected services" }).getByText("until repaired").waitFor();
    await page.setViewportSize(PHONE);
    assert.ok((await page.evaluate<number>("document.documentElement.scrollWidth")) <= PHONE.width);
    assert.deepEqual(await violations(page), []);
    assert.equal(requests, before);
  });

  await t.test("after a real loss, the pinned service is down, and no further node can be spared", async () => {
    demo.signal(demo.nodes[1] ?? assert.fail(), "SIGKILL");
    await page.getByText("n2 is offline already").waitFor();
    const after = await eventually(async () => {
      const report = await client.diagnostics.whatIf();
      return report.notes.length === 0 && report;
    }, "the cluster settles");
    assert.deepEqual(after.alreadyDown, ["web"]);
    assert.deepEqual(
      after.losses.map(({ quorum }) => quorum.code),
      ["lost", "lost"],
    );
    assert.deepEqual(errors, []);
  });
});
