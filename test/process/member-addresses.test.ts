// Real nodes find each other although their files and rosters name different ports.

import { test } from "node:test";
import { writeAddresses } from "../../runtime/node/config/addresses.ts";
import { loadConfig } from "../../runtime/node/config/config.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";
import { mustRun, stop } from "./three-of-four.ts";

function otherPorts({ configPath }: ClusterNode) {
  return Promise.all(
    loadConfig(configPath).self.links.map(async ({ address }) => ({ address, port: await freePort() })),
  );
}

test("a majority meets after missed changes of address, and an edited file cuts no node off", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: 5_000 } });
  const [one, two, three] = [cluster.node("n1"), cluster.node("n2"), cluster.node("n3")];
  await cluster.startAll();
  await mustRun(cluster, one, "property", "set", "stonith-enabled", "false");
  await stop(cluster, three);
  await cluster.together(one, two);

  // After the second change, n2 no longer binds the ports that n3 knows.
  for (const links of [await otherPorts(two), await otherPorts(two)]) {
    await mustRun(cluster, one, "member", "address", "n2", ...links.map(({ address, port }) => `${address}:${port}`));
    const isWritten = ({ configPath }: ClusterNode) =>
      loadConfig(configPath).nodes[1]?.links[0]?.port === links[0]?.port;
    await eventually(() => [one, two].every(isWritten), "both files");
  }

  for (const node of [one, two]) cluster.signal(node, "SIGKILL");
  for (const node of [one, two]) await cluster.ended(node);
  writeAddresses(three.configPath, [{ name: "n3", links: await otherPorts(three) }]);
  for (const node of [two, three]) cluster.start(node);

  await cluster.together(two, three);
  await mustRun(cluster, three, "property", "set", "batch-limit", "7");
});
