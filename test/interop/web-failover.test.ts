// Tests a typical web site: a group of a disk, a virtual IP, nginx and HAProxy, on nodes in separate network
// namespaces. It fails over when its node loses external connectivity (ping, http-check) or power. An external client
// reads the same page each time.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { clientOn, pollUntil } from "./replicated.ts";

const OUTSIDE = "10.99.1.254";
const SITE = "10.99.1.100";
const SITE_6 = "2001:db8::100";

function run(program: string, ...args: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: "utf8" });
  assert.equal(status, 0, `${program} ${args.join(" ")}: ${stderr}`);
  return stdout;
}

/** A disk image with one page, which all nodes can reach. */
function makeDisk(directory: string): string {
  const [pages, image] = [join(directory, "pages"), join(directory, "disk.img")];
  mkdirSync(pages);
  writeFileSync(join(pages, "index.html"), "the page on the disk");
  run("truncate", "--size", "16M", image);
  run("mkfs.ext4", "-q", "-d", pages, image);
  return image;
}

function writeConfigurations(directory: string, version: string): void {
  writeFileSync(
    join(directory, "nginx.conf"),
    `user root; pid ${directory}/nginx.pid; error_log ${directory}/nginx.log; events {}
http { access_log off; server { listen ${SITE}:8080; root ${directory}/site; location /version { return 200 ${version}; } } }`,
  );
  writeFileSync(
    join(directory, "haproxy.cfg"),
    `defaults
  mode http
  timeout connect 5s
  timeout client 5s
  timeout server 5s
frontend site
  bind ${SITE}:80
  bind [${SITE_6}]:80
  default_backend nginx
backend nginx
  server one ${SITE}:8080
`,
  );
}

function primitive(id: string, type: string, values: Readonly<Record<string, string>>, meta = ""): string {
  const operation = `<op id="${id}-monitor" name="monitor" interval="2s" timeout="20s"/>`;
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${meta}<instance_attributes id="${id}-i">${pairs(id, values)}</instance_attributes><operations>${operation}</operations></primitive>`;
}

function resources(directory: string, disk: string, revision: string): string {
  const site = [
    primitive("disk", "filesystem", { device: disk, directory: join(directory, "site"), options: "loop" }),
    primitive("address", "ip-address", { address: `${SITE}/24 ${SITE_6}/64`, device: "link0" }),
    primitive("pages", "nginx", {
      configuration: join(directory, "nginx.conf"),
      url: `http://${SITE}:8080/`,
      revision,
    }),
    primitive("balancer", "haproxy", { configuration: join(directory, "haproxy.cfg"), url: `http://${SITE}/` }),
  ];
  const once = `<meta_attributes id="uplink-m">${pairs("uplink-m", { "migration-threshold": "1" })}</meta_attributes>`;
  const uplink = primitive("uplink", "http-check", { url: `http://${OUTSIDE}:8000/`, timeout: "6s", tries: "2" }, once);
  const ping = primitive("ping", "ping", { hosts: OUTSIDE, dampening: "100ms", attempts: "3", timeout: "500ms" });
  return `<group id="site">${site.join("")}</group>${uplink}<clone id="ping-everywhere">${ping}</clone>`;
}

const CONSTRAINTS = `<rsc_location id="site-on-n1" rsc="site" node="n1" score="50"/><rsc_location id="uplink-on-n1" rsc="uplink" node="n1" score="50"/>
<rsc_location id="site-connected" rsc="site"><rule id="site-rule" score="-INFINITY" boolean-op="or"><expression id="site-e1" attribute="pingd" operation="not_defined"/><expression id="site-e2" attribute="pingd" operation="lt" value="1" type="number"/></rule></rsc_location>`;

/**
 * Sets up the external network: an address on the first link's switch, and a web server for http-check. Returns the
 * arguments with which `ip` runs a command there.
 */
function outside(t: TestContext, cluster: Cluster): readonly string[] {
  const enter = cluster.enter("client").slice(1);
  run("ip", ...enter, "ip", "address", "add", `${OUTSIDE}/24`, "dev", "br0");
  run("ip", ...enter, "ip", "address", "add", "2001:db8::fe/64", "dev", "br0", "nodad");
  const server = `require("node:http").createServer((_, answer) => answer.end("here")).listen(8000, "${OUTSIDE}")`;
  const child = spawn("ip", [...enter, process.execPath, "-e", server], { stdio: "ignore" });
  t.after(() => child.kill("SIGKILL"));
  return enter;
}

const skip = requires("namespaces", {
  nginx: "nginx-light",
  haproxy: "haproxy",
  curl: "curl",
  ping: "iputils-ping",
  "mkfs.ext4": "e2fsprogs",
});

test("a web site moves with its disk and address when its node loses the network, or power", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true });
  const directory = mkdtempSync(join(tmpdir(), "systole-site-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const enter = outside(t, cluster);
  const fetchPage = (page = "", host = SITE) =>
    spawnSync("ip", [...enter, "curl", "-sS", "--max-time", "2", `http://${host}/${page}`], { encoding: "utf8" })
      .stdout;
  const read = async (when: string) => {
    for (const host of [SITE, `[${SITE_6}]`])
      await pollUntil(`the page of ${host} ${when}`, () => fetchPage("", host), "the page on the disk");
  };
  writeConfigurations(directory, "one");
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  const disk = makeDisk(directory);
  const wanted = (revision: string) =>
    configuration(cluster, { resources: resources(directory, disk, revision), constraints: CONSTRAINTS });
  await cluster.give(two, wanted("1"));
  await cluster.runs(two, "balancer", (on) => on === "n1");
  await cluster.runs(two, "uplink", (on) => on === "n1");
  await read("at first");

  writeConfigurations(directory, "two");
  const before = cluster.watch.events.length;
  await cluster.give(two, wanted("2"));
  await cluster.event(
    "nginx is reloaded",
    before,
    ({ code, resource, node }) => /^reload(-agent)?-done$/.test(code) && resource === "pages" && node === "n1",
  );
  await pollUntil("the new configuration", () => fetchPage("version"), "two");
  assert.ok(!cluster.watch.events.slice(before).some(({ code }) => code === "stop"), "nothing was stopped for it");

  // A monitor that starts no program sees it, too.
  const since = cluster.watch.events.length;
  clientOn(cluster, one, "ip", "address", "del", `${SITE}/24`, "dev", "link0");
  await cluster.event("the lost address is noticed", since, { code: "monitor-failed" });
  await read("once the address is back");
  await cluster.runs(two, "balancer", (on) => on === "n1");

  // Unplug n1 from the first link, which leads outside.
  cluster.networks?.cable(1, 0, false);
  const second = await cluster.runs(two, "balancer", (on) => on !== "n1");
  await cluster.runs(two, "uplink", (on) => on !== "n1");
  await read("on another node");

  cluster.networks?.cable(1, 0, true);
  const victim = cluster.node(second);
  const witness = victim === two ? three : two;
  await cluster.powerOff(victim);
  await cluster.runs(witness, "balancer", (on) => on !== second);
  await read("after a loss of power");
});
