// The demo's three real nodes, with `systole web` on n1 and a browser.

import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { BrowserContextOptions } from "playwright-core";
import { DemoCluster } from "../../../runtime/cli/demo/cluster.ts";
import { configure, settledCoordinator, settledWeb } from "../../../runtime/cli/demo/operator.ts";
import { ClusterWatch } from "../../../runtime/cli/demo/watch.ts";
import { connect } from "../../../runtime/client/mod.ts";
import { issueToken } from "../../../runtime/web/auth/token.ts";
import { TokenDirectory } from "../../../runtime/web/auth/token-directory.ts";
import type { Role } from "../../../runtime/web/contract.ts";
import { launchBrowser, openTab } from "./browser.ts";
import { spawnWeb } from "./http-client.ts";

export const BUILT_PROGRAM = fileURLToPath(new URL("../../../dist/systole.mjs", import.meta.url));

/** A browser that competes for the CPU must not get a node fenced. */
const DETECTION_TIMEOUT_MS = 5_000;

export type Console = Awaited<ReturnType<typeof startConsole>>;

/** Resolves when all of the demo's resources run. `cleanup` is the test's `after`. */
export async function startConsole(cleanup: (stop: () => Promise<void>) => void) {
  const stops: (() => unknown)[] = [];
  cleanup(async () => {
    for (const stop of stops.reverse()) await Promise.allSettled([stop()]);
  });
  const demo = await DemoCluster.create({ program: BUILT_PROGRAM, detectionTimeoutMs: DETECTION_TIMEOUT_MS });
  stops.push(() => demo.dispose());
  await startResources(demo);
  const socket = demo.nodes[0]?.socketPath ?? "";
  const client = await connect({ socket });
  stops.push(client.close);
  const tokens = new TokenDirectory(join(demo.directory, "tokens"));
  const { url } = await spawnWeb((stop) => stops.push(stop), "--socket", socket, "--dir", tokens.path);
  const token = (name: string, role: Role): string => {
    const issued = issueToken({ name, role }, Date.now(), 3_600_000);
    tokens.add(issued.record);
    return issued.token;
  };
  const browser = await launchBrowser();
  stops.push(() => browser.close());
  return {
    demo,
    /** Connected to n1. */
    client,
    url,
    token,
    browser,
    open: (role: Role = "administrator", options: BrowserContextOptions = {}) =>
      openTab(browser, `${url}/#token=${token(role === "reader" ? "bob" : "alice", role)}`, options),
  };
}

async function startResources(demo: DemoCluster): Promise<void> {
  const watch = new ClusterWatch(demo.nodes);
  try {
    for (const node of demo.nodes) demo.start(node);
    const coordinator = await watch.waitFor((reports) => settledCoordinator(reports, 3), demo.progress);
    assert.ok(coordinator, "the nodes form a cluster");
    const client = await connect({ socket: coordinator.node.socketPath });
    await configure(demo, client.connection).finally(client.close);
    assert.ok(await watch.waitFor((reports) => settledWeb(reports, 3), demo.progress), "all resources run");
  } finally {
    watch.close();
  }
}
