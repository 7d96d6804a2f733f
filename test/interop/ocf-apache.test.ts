// Tests ocf:heartbeat:apache with the real server: status page monitoring, restart after a crash, and failover with its
// address.
//
// `first(cluster)` is the node through which the test reads the status; `first(cluster, name)` avoids the named node.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Cluster, processesOf } from "../lab/cluster.ts";
import { LINKS } from "../lab/network.ts";
import { requires } from "../lab/requires.ts";
import { agentsMissing, begin, first, inside, perNode, primitive } from "./ocf-cluster.ts";
import { pollUntil } from "./replicated.ts";

const ADDRESS = `${LINKS[0]}100`;
const MODULES = ["mpm_event", "authz_core", "status"];

function site(cluster: Cluster): string {
  chmodSync(cluster.directory, 0o711);
  const directory = (node: string): string => join(cluster.directory, `web-${node}`);
  for (const { name } of cluster.nodes) {
    const own = directory(name);
    mkdirSync(own);
    writeFileSync(join(own, "index.html"), `from ${name}`);
    const modules = MODULES.map((module) => `LoadModule ${module}_module /usr/lib/apache2/modules/mod_${module}.so`);
    const lines = [
      `ServerRoot ${own}\nPidFile ${own}/pid\nErrorLog ${own}/errors\nDocumentRoot ${own}\nListen ${ADDRESS}:80`,
      `ServerName ${ADDRESS}\nUser www-data\nGroup www-data\n<Location /server-status>\nSetHandler server-status\n</Location>`,
    ];
    writeFileSync(join(own, "apache.conf"), `${[...modules, ...lines].join("\n")}\n`);
  }
  const files = perNode(cluster, "web", (node) => ({ configfile: join(directory(node), "apache.conf") }));
  const address = primitive("address", "heartbeat:IPaddr2", { ip: ADDRESS, cidr_netmask: "24", nic: "link0" });
  return `<group id="site">${address}${primitive("web", "heartbeat:apache", files)}</group>`;
}

test("Apache restarts after a crash, and fails over when its node dies", {
  skip: agentsMissing("heartbeat/apache", "heartbeat/IPaddr2") || requires({ apache2: "apache2-bin", curl: "curl" }),
}, async (t) => {
  const cluster = await begin(t, site);
  const one = await cluster.runs(first(cluster), "web");
  const other = first(cluster, one);
  const fetchPage = () => inside(cluster, other.name, "curl", "-s", "--max-time", "60", `http://${ADDRESS}/index.html`);
  assert.equal(fetchPage(), `from ${one}`);

  const since = cluster.watch.events.length;
  for (const pid of await processesOf(cluster, cluster.node(one), "apache2")) process.kill(pid, "SIGKILL");
  await cluster.event("the monitor sees it", since, { code: "monitor-failed", resource: "web" });
  await pollUntil("the page after a restart", fetchPage, `from ${one}`);

  await cluster.powerOff(cluster.node(one));
  const two = await cluster.runs(other, "web", (on) => on !== one);
  assert.equal(fetchPage(), `from ${two}`);
});
