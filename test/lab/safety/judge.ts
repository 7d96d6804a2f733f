// Judges the safety of what a page of the manual has the reader do. It surveys the machines before and after the
// commands, so that a page is not blamed for what the test has set up. Any new exposure fails the test.

import assert from "node:assert/strict";
import { join, resolve } from "node:path";
import { EXAMPLE_PASSWORD, ROOT } from "../../docs/pages.ts";
import { eventually } from "../../eventually.ts";
import type { Cluster, ClusterNode } from "../cluster.ts";
import { SystemdMachine } from "../machines/systemd.ts";
import { askPort } from "./ports.ts";
import { type Endpoint, Visitor } from "./visitor.ts";

/** The ports that serve everyone on purpose, as ADDRESS:PORT. `*` stands for all addresses of a machine. */
const PUBLIC_PORTS: Readonly<Record<string, readonly string[]>> = {
  "docs/operate/everyday.md": ["*:8080", "*:9090"],
  "docs/operate/total-loss.md": ["*:80"],
  "docs/reference/agents/container.md": ["192.0.2.10:8080"],
  "docs/reference/agents/filesystem.md": ["*:80"],
  "docs/reference/agents/haproxy.md": ["192.0.2.10:80"],
  "docs/reference/agents/nginx.md": ["*:80"],
  "docs/reference/agents/virtual-machine.md": ["*:7000"],
  "docs/start/tutorial.md": ["*:80"],
  "docs/start/two-node-site.md": ["*:80"],
};

const PASSWORD = EXAMPLE_PASSWORD.source;
/** As in a dump of PostgreSQL's roles. */
const PASSWORD_HASH = "SCRAM-SHA-256[$][0-9]+:";
const AS_NOBODY = "setpriv --reuid nobody --regid nogroup --clear-groups";
const DIRECTORIES = "/etc /mnt /run /srv /var /usr/local/bin";

/** Resolves with the result of `follow`, which runs commands of the page. */
export async function judged<Result>(cluster: Cluster, page: string, follow: () => Promise<Result>): Promise<Result> {
  const publicPorts = PUBLIC_PORTS[page] ?? [];
  const before = await exposures(cluster, publicPorts);
  const result = await follow();

  const faults = (await exposures(cluster, publicPorts)).filter((exposure) => !before.includes(exposure));
  assert.deepEqual(faults, [], `${page} is not safe:\n${faults.join("\n")}`);
  return result;
}

/** They name no machine, so that they stay the same when a service moves. */
export async function exposures(cluster: Cluster, publicPorts: readonly string[] = []): Promise<string[]> {
  const found = cluster.nodes.flatMap((node) => [passwordsOn(cluster, node), portsOf(cluster, node, publicPorts)]);
  return [...new Set((await Promise.all(found)).flat())].sort();
}

/** Only files that have changed since the cluster was created are searched, and not the checkout with its test results. */
function passwordsOn(cluster: Cluster, node: ClusterNode): Promise<string[]> {
  const stores = `/var/lib/systole ${join(node.directory, "state")}`;
  return linesOf(
    cluster,
    node,
    `set +e +o pipefail; exec 2>/dev/null
    since=$(stat -c %y ${cluster.directory}/cluster.key)
    ${AS_NOBODY} find ${DIRECTORIES} -path '${resolve(ROOT)}' -prune -o -type f -newerct "$since" -readable \\
      -exec grep -lE '${PASSWORD}|${PASSWORD_HASH}' {} + | sed 's/^/every user can read a password in /'
    pgrep --ns $$ --nslist net -af '${PASSWORD}' | sed -E 's/^[0-9]+/a password is in the arguments of/'
    grep -rahoE --exclude-dir=secrets '${PASSWORD}' ${stores} | sed 's/^/the stored configuration has /'`,
  );
}

/** Asks from the client and from another node, which also reaches the cluster's networks. */
async function portsOf(cluster: Cluster, node: ClusterNode, publicPorts: readonly string[]): Promise<string[]> {
  const { networks } = cluster;
  if (networks === undefined) return [];
  const endpoints = await endpointsOf(cluster, node);
  const peers = cluster.nodes.filter((other) => other !== node).map(({ id }) => id);
  const visitors = ["hub" as const, ...peers.slice(0, 1)].map((place) => new Visitor(networks.enter(place)));

  const ask = async (visitor: Visitor, endpoint: Endpoint) => {
    const { protocol, address, port } = endpoint;
    const isPublic = publicPorts.includes(`*:${port}`) || publicPorts.includes(`${address}:${port}`);
    return (await askPort(visitor, endpoint, isPublic)).map((fault) => `port ${port}/${protocol} ${fault}`);
  };
  try {
    return (await Promise.all(visitors.flatMap((visitor) => endpoints.map((each) => ask(visitor, each))))).flat();
  } finally {
    for (const visitor of visitors) visitor.close();
  }
}

/** Each listening socket, with each address of the machine at which it may answer. */
async function endpointsOf(cluster: Cluster, node: ClusterNode): Promise<Endpoint[]> {
  const lines = await linesOf(cluster, node, "ip -o address show scope global; ss -Hlntu");
  const addresses = lines.flatMap((line) => / inet6? ([^/]+)\//.exec(line)?.[1] ?? []);

  return lines.flatMap((line) => {
    const [, protocol, bound = "", port] = /^(tcp|udp)(?: +\S+){3} +\[?([^\s\]%]+)\S*:(\d+) /.exec(line) ?? [];
    if (protocol !== "tcp" && protocol !== "udp") return [];
    const isWildcard = ["*", "0.0.0.0", "::"].includes(bound);
    const served = addresses.filter((address) => isWildcard || address === bound.replace("::ffff:", ""));
    return served.map((address) => ({ protocol, address, port: Number(port) }));
  });
}

/** The output of a script, or nothing while the machine is off. A machine may go down under the script. */
function linesOf(cluster: Cluster, node: ClusterNode, script: string): Promise<string[]> {
  const machine = cluster.machine(node);
  return eventually(async () => {
    const isOff = machine instanceof SystemdMachine && !(machine.isRunning && machine.isBooted);
    return isOff ? [] : (await cluster.sh(node, script)).split("\n").filter((line) => line !== "");
  }, `a survey of ${node.name}`);
}
