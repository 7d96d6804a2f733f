// No state machine of a member or a remote node remembers a deleted resource, apart from the bounded records.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { RemoteDaemon } from "../../../../runtime/services/remote/daemon.ts";
import { retainersOf } from "../../../retainers.ts";
import { configuration, RemoteCluster, SETTLE_MS } from "./remote-cluster.ts";

const RESOURCES = [{ name: "configuration" }, { name: "resources" }];
const monitor = (id: string) => `<operations><op id="${id}-monitor" name="monitor" interval="2s"/></operations>`;
const primitive = (id: string, provider = "systole") =>
  `<primitive id="${id}" class="ocf" provider="${provider}" type="dummy">${monitor(id)}</primitive>`;

function change(cluster: RemoteCluster, edits: CibEdit[]): void {
  const id = `change-${cluster.nowMs}`;
  cluster.input(2, { type: "change", request: { id, edits, who: "test", why: "test" } });
  cluster.run(SETTLE_MS);
  assert.equal(cluster.answers.get(id)?.outcome, "done");
}

/** Resources of several kinds start, fail on every node, and are deleted. */
function comeAndGo(cluster: RemoteCluster, name: string): void {
  const resources = [
    `<clone id="${name}-clone">${primitive(`${name}-instance`)}</clone>`,
    `<group id="${name}-group">${primitive(`${name}-plugin`)}${primitive(`${name}-script`, "lab")}</group>`,
    primitive(`${name}-broken`),
  ].map((xml) => parseXml(xml));
  cluster.onAgentCall = (_, { verb, resource }) =>
    verb === "start" && resource.id.endsWith("broken") ? { outcome: "error", code: "generic", reason: "" } : undefined;

  change(
    cluster,
    resources.map((element) => ({ edit: "put", parent: RESOURCES, element })),
  );
  for (const { services } of cluster.nodes) assert.ok(services.delete(`${name}-instance`));
  cluster.run(SETTLE_MS);

  const paths = resources.map(({ name, attributes: { id = "" } }) => [...RESOURCES, { name, id }]);
  change(
    cluster,
    paths.map((path) => ({ edit: "delete", path })),
  );
}

test("only the log and the history of changes name a deleted resource", () => {
  const cluster = new RemoteCluster(configuration()).form();
  comeAndGo(cluster, "former");
  // Failures are remembered for minutes, and some fields hold the last plan or change.
  cluster.run(360_000);
  comeAndGo(cluster, "recent");

  // `retainersOf` names the fields from which a matching string can still be reached.
  const machines = [cluster.node(1).machine, cluster.node(2).machine, cluster.daemon];
  assert.deepEqual(retainersOf(machines, /former-/), ["DurableLog.entries", "History.#changes"]);
});

test("after years of removed attributes, a new one is still sent on the next link", () => {
  const ownership = { epoch: 1, owner: "n1" };
  const daemon = new RemoteDaemon({ name: "r1", incarnation: 1, ownership, recorded: () => [] });
  const recent = { type: "attribute", name: "recent", value: "1", dampeningMs: 0 } as const;
  for (let count = 0; count < 4_100; count += 1) daemon.step({ ...recent, name: `former-${count}`, value: null }, 0);
  daemon.step(recent, 0);

  const message = { type: "attach", ...ownership, pingIntervalMs: 500 } as const;
  const effects = daemon.step({ type: "link-message", link: 1, message }, 0);
  assert.deepEqual(effects.at(-1), { type: "link-send", link: 1, message: recent });
});
