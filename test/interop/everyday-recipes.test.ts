// Runs the recipes of docs/operate/everyday.md unchanged, on two machines with a real systemd. All steps share one
// cluster.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, PROGRAM } from "../lab/cluster.ts";
import { SYSTEMD, systemdHosts } from "../lab/machines/systemd.ts";
import { followProcedure } from "../lab/recipes.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD, "overlays", {
  nginx: "nginx-light",
  curl: "curl",
  openssl: "openssl",
});

const page = "docs/operate/everyday.md";

/**
 * A script that installs two releases of the application. 1.0 works. 1.1 dies after a second, which a start without the
 * parameter `health` would not notice.
 */
const releases = (directory: string) => `
  mkdir -p /usr/local/lib/shop/1.0 /usr/local/lib/shop/1.1; cd /usr/local/lib/shop
  printf '#!${process.execPath}\\nrequire("http").createServer((_, out) => out.end("1.0")).listen(process.env.PORT)' > 1.0/shop
  printf '#!/bin/sh\\nuname -n >> ${directory}/reports' > 1.0/report
  printf '#!/bin/sh\\nsleep 1; exit 3' > 1.1/shop
  chmod +x */*`;

const TLS_SITE = `server { listen 443 ssl; return 200;
  ssl_certificate /etc/nginx/tls/fullchain.pem; ssl_certificate_key /etc/nginx/tls/privkey.pem; }`;

async function startSite(t: TestContext) {
  const config = { quorum: { twoNode: true } };
  const cluster = await Cluster.create(t, { nodes: 2, networks: true, machines: systemdHosts, config });
  const [n1, n2] = [cluster.node("n1"), cluster.node("n2")];

  for (const node of cluster.nodes) {
    const machine = cluster.machine(node);
    const start = `ExecStart=${process.execPath} ${PROGRAM} node ${node.configPath}`;
    machine.unit("node.service", `[Service]\nDelegate=yes\n${start}\n`);
    cluster.start(node);
    await eventually(() => machine.isBooted, "systemd runs");
    await cluster.sh(node, `${releases(cluster.directory)}\nhostname ${node.name}; systemctl start node`);
  }
  await cluster.together(n1, n2);
  await cluster.give(
    n1,
    configuration(cluster, { resources: "", options: { "stonith-enabled": "false" }, fencing: "" }),
  );

  const sh = (script: string) => cluster.sh(n1, script);
  return {
    cluster,
    sh,
    follow: (name: string) => followProcedure(cluster, { page, name }),
    everywhere: (script: string) => Promise.all(cluster.nodes.map((node) => cluster.sh(node, script))),
    get: (port: number) => cluster.sh("client", `curl -fsS --max-time 30 http://192.0.2.10:${port}/`),
    /** The exit code, and the error code if there is one. */
    async reload(words: string): Promise<string> {
      const { code, out } = await cluster.attempt(n1, `systole resource reload ${words} --json`);
      return `${code} ${JSON.parse(out).error?.code ?? ""}`.trim();
    },
    failures: async () => JSON.parse(await sh("systole status --json")).failures,
    shows: (text: string, isShown: boolean) =>
      eventually(
        async () => {
          const status = (await sh("systole status")).replace(/^Recent$.*/ms, "");
          assert.equal(status.includes(text), isShown, status);
          return true;
        },
        `"${text}" in the status is ${isShown}`,
        { timeoutMs: 30_000 },
      ),
  };
}

type Site = Awaited<ReturnType<typeof startSite>>;

const STEPS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  async "a bad deploy fails when the service dies, and one cleanup follows its rollback"(site) {
    await assert.rejects(site.follow("deploy"), /start of shop-app on n\d: shop.service has failed/);
    assert.equal(await site.reload("shop-app"), "1 stopped");

    await site.follow("rollback");
    assert.deepEqual([await site.get(8080), await site.failures()], ["1.0", []]);
  },

  async "a wrong health URL restarts nothing, for a unit and for a check"({ sh, everywhere, get, failures }) {
    const pids = () => everywhere("systemctl show --property=MainPID shop");
    const before = await pids();
    await sh("systole resource create check http-check --param url=http://127.0.0.1:8080/ --group shop --monitor 1s");

    for (const update of ["shop-app --param health", "check --param url"]) {
      await assert.rejects(sh(`systole resource update ${update}=http://127.0.0.1:9119/ --yes --wait`));
      await sh(`systole resource update ${update}=http://127.0.0.1:8080/ --yes --wait`);
    }
    assert.deepEqual([await pids(), await get(8080), await failures()], [before, "1.0", []]);
    await sh("systole resource delete check");
  },

  async "a new port causes no failure and no move"({ cluster, follow, get, failures }) {
    const home = await cluster.runs(cluster.node("n1"), "shop-app");
    await follow("port");
    assert.deepEqual([await get(9090), await failures()], ["1.0", []]);
    assert.equal(await cluster.runs(cluster.node("n1"), "shop-app"), home);
  },

  async "a unit reloads if systemd says that it can, and only on request"({ everywhere, sh, reload, shows, failures }) {
    await everywhere(`printf '[Service]\\nExecStart=sleep infinity\\n' > /etc/systemd/system/other.service
      systemctl daemon-reload`);
    await sh("systole resource create other systemd:other --clone");
    assert.deepEqual([await reload("shop"), await reload("other")], ["1 reload-unsupported", "1 reload-unsupported"]);

    await everywhere(`for unit in shop other; do
        echo "ExecReload=sh -c 'test ! -e /run/broken && echo $unit >> /run/reloads'" >> /etc/systemd/system/$unit.service
      done; systemctl daemon-reload; touch /run/reloads /run/broken`);
    const pids = await everywhere("systemctl show -p MainPID shop other");
    assert.deepEqual([await reload("shop"), await reload("other")], ["1 reload-failed", "1 reload-failed"]);
    await shows("shop.service has failed", true);
    await shows("other.service has failed", true);

    await everywhere("rm /run/broken");
    await sh("systole resource update shop-app --param address=127.0.0.1:9090/tcp --wait");
    assert.deepEqual([await reload("shop"), await reload("other")], ["0", "0"]);
    await shows("has failed", false);
    const reloads = (await everywhere("cat /run/reloads")).join("\n").split(/\s+/).filter(Boolean);
    assert.deepEqual(reloads.sort(), ["other", "other", "shop"]);
    assert.deepEqual([await everywhere("systemctl show -p MainPID shop other"), await failures()], [pids, []]);
  },

  async "the deploy hook renews every instance, and a broken certificate leaves the old one"(site) {
    const { cluster, sh, everywhere } = site;
    const live = join(cluster.directory, "live");
    const issue = (name: string) =>
      sh(
        `openssl req -x509 -newkey ed25519 -nodes -subj /CN=${name} -keyout ${live}/privkey.pem -out ${live}/fullchain.pem`,
      );
    // Runs the deploy hook as certbot would, and resolves with its exit code.
    const hook = async () =>
      (await cluster.attempt(cluster.node("n1"), `RENEWED_LINEAGE=${live} /etc/letsencrypt/renewal-hooks/deploy/web`))
        .code;
    // The common name of the certificate that each node serves.
    const served = async () =>
      (await everywhere("curl -ksv https://127.0.0.1/ 2>&1 | sed -n 's/.*subject: CN=//p'")).map((name) => name.trim());

    mkdirSync(live);
    await issue("first");
    await everywhere(
      `cp -r ${live} /etc/nginx/tls; echo '${TLS_SITE}' > /etc/nginx/conf.d/site.conf; /usr/sbin/nginx -t -q`,
    );
    await sh("systole resource create web nginx --clone --wait");
    await site.follow("hook");
    const pids = await everywhere("cat /run/nginx.pid");

    writeFileSync(join(live, "fullchain.pem"), "truncated");
    assert.deepEqual([await hook(), await served()], [1, ["first", "first"]]);

    await issue("second");
    assert.deepEqual([await hook(), await served()], [0, ["second", "second"]]);

    await issue("third");
    await sh("systole maintenance on --node n1");
    assert.deepEqual([await hook(), await served()], [0, ["second", "third"]]);
    await sh("systole maintenance off --node n1 --wait");
    assert.deepEqual(await served(), ["third", "third"]);
    assert.deepEqual([await everywhere("cat /run/nginx.pid"), await site.failures()], [pids, []]);
  },

  async "the job runs on the node of the application alone, and moves with it"({ cluster, everywhere, follow, sh }) {
    const reports = join(cluster.directory, "reports");
    const assertRunsOn = async (node: string) => {
      writeFileSync(reports, "");
      await eventually(() => readFileSync(reports, "utf8").split("\n").length > 2, "two runs");
      assert.deepEqual([...new Set(readFileSync(reports, "utf8").trim().split("\n"))], [node]);
    };
    await everywhere(`mkdir /etc/systemd/system/shop-report.timer.d
      printf '[Timer]\\nOnCalendar=*:*:0/2\\nAccuracySec=10ms\\n' > /etc/systemd/system/shop-report.timer.d/often.conf`);

    await follow("job");
    const home = await cluster.runs(cluster.node("n1"), "shop-app");
    await assertRunsOn(home);

    await sh(`systole standby ${home} --wait`);
    await assertRunsOn(home === "n1" ? "n2" : "n1");
  },
};

test("the recipes for everyday changes", { skip }, async (t) => {
  const site = await startSite(t);
  await site.follow("setup");
  for (const [name, step] of Object.entries(STEPS)) await t.test(name, () => step(site));
});
