// Tests a unit's daily life on a real systemd, with the class `systemd` and with the agent `systemd-unit`: upgrades of
// its package by the real dpkg and rpm, the job of a timer, and its journal.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { JOURNAL_UNITS, SYSTEMD, systemdMachines } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD);

const AGENTS = {
  class: (unit: string) => `systemd:${unit}`,
  agent: (unit: string) => `systemd-unit --param unit=${unit}`,
};

/** A maintainer script, which runs what the test has put into /run/PHASE. */
const script = (phase: string) => `[ ! -e /run/${phase} ] || sh /run/${phase}`;
const tmpfs = (paths: string) => `for path in ${paths}; do mount -t tmpfs tmpfs $path || exit 1; done`;
const HOLD = "touch /run/holds; until [ -e /run/go ]; do sleep 0.1; done; rm /run/holds /run/go";

/** Shell commands that build /run/NAME.pkg, with the program /run/bin/NAME. Each database is private to the machine. */
const MANAGERS = {
  dpkg: {
    setUp: `${tmpfs("/var/lib/dpkg /var/log")}; mkdir /var/lib/dpkg/{info,updates}`,
    build: (name: string) => `mkdir -p /run/${name}/{DEBIAN,run/bin}; cd /run/${name}; cp /bin/sleep run/bin/${name}
      printf 'Package: ${name}\\nVersion: 1\\nArchitecture: all\\nMaintainer: nobody\\nDescription: test\\n' >DEBIAN/control
      printf '#!/bin/sh\\n${script("pre")}\\n' >DEBIAN/preinst; printf '#!/bin/sh\\n${script("post")}\\n' >DEBIAN/postinst
      chmod 755 DEBIAN DEBIAN/*inst; dpkg-deb -Znone --build . /run/${name}.pkg`,
    install: "dpkg --install",
  },
  rpm: {
    setUp: `${tmpfs("/var/lib /var/tmp /usr/lib/rpm/macros.d")}
      echo '%_dbpath /var/lib/rpm' >/usr/lib/rpm/macros.d/macros.lab
      [ "$(rpm --eval %_dbpath)" = /var/lib/rpm ] || exit 1`,
    build: (name: string) => `mkdir -p /run/${name}/run/bin; cp /bin/sleep /run/${name}/run/bin/${name}
      printf '%s\\n' 'Name: ${name}' 'Version: 1' 'Release: 1' 'Summary: test' 'License: none' %description %files \\
        /run/bin/${name} %pre '${script("pre")}' %posttrans '${script("post")}' >/run/spec
      rpmbuild -bb --quiet --buildroot /run/${name} -D '_topdir /run/rpm' -D '_rpmdir /run' -D '_rpmfilename ${name}.pkg' \\
        -D '_build_id_links none' /run/spec`,
    install: "rpm --upgrade --nodeps --force",
  },
};

async function startSite(t: TestContext, units: Readonly<Record<string, string>>, nodes = 1) {
  const cluster = await Cluster.create(t, { nodes, networks: true, machines: systemdMachines() });
  for (const node of cluster.nodes)
    for (const [name, text] of Object.entries(units)) cluster.machine(node).unit(name, text);
  await cluster.startAll();

  const sh = (text: string, node = "n1") => cluster.sh(cluster.node(node), `{ ${text}\n} 2>&1`);
  await sh("systole property set stonith-enabled false");
  return { cluster, sh, machine: cluster.machine(cluster.node("n1")) };
}

for (const [kind, agent] of Object.entries(AGENTS)) {
  for (const [tool, { setUp, build, install }] of Object.entries(MANAGERS))
    test(`${kind}: a start waits while ${tool} installs the unit's package, and for no other`, {
      skip: requires(...SYSTEMD, { [tool]: tool }),
    }, async (t) => {
      const { cluster, sh, machine } = await startSite(t, {
        "app.service": "[Service]\nExecStart=/run/bin/shop infinity\n",
      });
      await sh(`${setUp}\n${build("shop")}\n${build("other")}\n${install} /run/shop.pkg`);
      await sh(`systole resource create app ${agent("app.service")} --monitor 1s --wait`);

      const holds = () => existsSync(machine.pathOf("/run/holds"));
      /** Begins an installation whose script runs `before`, and waits for /run/go. Returns the number of past events. */
      const begin = async (name: string, phase: string, before = "systemctl stop app") => {
        const since = cluster.watch.events.length;
        await sh(`rm -f /run/pre /run/post; echo '${before}; ${HOLD}' >/run/${phase}`);
        await sh(`systemd-run --unit=install --collect ${install} /run/${name}.pkg`);
        await eventually(holds, `the installation of ${name} is held`);
        return since;
      };
      const finish = () => sh("touch /run/go; while systemctl is-active --quiet install; do sleep 0.1; done");
      const starts = (since: number) => cluster.event("app starts", since, { code: "start-done", resource: "app" });
      const waits = (count: number) =>
        eventually(() => machine.log(10_000).split(`${tool} is installing shop`).length > count, "the start waits");

      await starts(await begin("other", "pre"));
      await finish();

      const stopped = await begin("shop", "pre");
      await waits(1);
      const isShown = async () => (await sh("systole status || true")).includes(`waiting, because ${tool} is`);
      await eventually(isShown, "the status says why the start waits");
      await finish();
      await starts(stopped);
      await eventually(async () => !(await isShown()), "the status no longer says that");

      // The package starts the unit itself.
      const restarted = await begin("shop", "post");
      await waits(2);
      await sh("systemctl start app");
      await starts(restarted);
      await finish();

      await sh('systole resource update app --op "start timeout=10s" --wait');
      const late = await begin("shop", "post");
      const { text } = await cluster.event("the start gives up", late, { code: "start-failed", resource: "app" });
      assert.match(text, new RegExp(`${tool} is installing shop`));

      // A crash leaves the package unfinished, and nothing at work.
      await sh("systemctl kill --signal=KILL install; systole resource cleanup app");
      await starts(late);
    });

  test(`${kind}: a timer is degraded from a failure of its job until a success, wherever it runs`, {
    skip,
  }, async (t) => {
    const job = "[Service]\nType=oneshot\nExecStart=/bin/sh /run/job\n";
    const { cluster, sh } = await startSite(t, { "job.service": job, "job.timer": "[Timer]\nOnActiveSec=1h\n" }, 2);
    const status = () => sh("systole status --json || true");
    const shows = (detail: RegExp) => eventually(async () => detail.test(await status()), `the status shows ${detail}`);
    const run = (text: string, node: string) => sh(`echo '${text}' >/run/job; systemctl start --no-block job`, node);
    await sh(
      `systole resource create job ${agent("job.timer")} --monitor 1s --wait; systole resource move job n1 --yes`,
    );

    await run("exit 0", "n1");
    await shows(/last run succeeded/);
    await run("exit 3", "n1");
    await shows(/"degraded": ?"job\.service.*exit code 3/);

    await sh("systemctl reset-failed job");
    await run("sleep infinity", "n1");
    await sh("systole resource refresh job");
    await shows(/"degraded": ?"job\.service/);

    await sh("systole resource move job n2 --yes --wait");
    await shows(/"last run failed"/);
    await run("exit 0", "n2");
    await shows(/last run succeeded/);
    assert.doesNotMatch(await status(), /"degraded": ?"/);

    await sh("systole resource move job n1 --yes --wait");
    await shows(/no run on this node/);
    assert.deepEqual(
      cluster.watch.events.filter(({ code }) => /-failed$/.test(code)),
      [],
    );
    await sh("systole resource stop job --wait; systole resource rename job report");
  });

  test(`${kind}: the logs of a timer have the journal of its job, redacted, and page by page`, { skip }, async (t) => {
    const { sh } = await startSite(t, {
      ...JOURNAL_UNITS,
      "job.service": "[Service]\nType=oneshot\nStandardOutput=journal\nExecStart=/bin/sh /run/job\n",
      "other.service": "[Service]\nType=oneshot\nStandardOutput=journal\nExecStart=/bin/echo stranger\n",
      "job.timer": "[Timer]\nOnActiveSec=1h\n",
    });
    await sh("mount -t tmpfs tmpfs /var/log; systemctl start systemd-journald");
    await sh("echo my-shop-password | systole secret set shop");
    await sh(`systole resource create job ${agent("job.timer")} --wait`);
    await sh("echo 'seq -f line-%g 2000; echo login my-shop-password' >/run/job; systemctl start other job");
    await eventually(
      async () => (await sh("systole resource logs job || true")).includes("login"),
      "the job has logged",
    );

    const all = await sh("systole resource logs job --lines 5000");
    assert.doesNotMatch(all, /my-shop-password|stranger|journalctl/);
    const numbers = [...all.matchAll(/line-(\d+)/g)].map(([, number]) => Number(number));
    assert.deepEqual(
      numbers,
      Array.from({ length: 2_000 }, (_, index) => index + 1),
    );
    assert.doesNotMatch(await sh("systole resource logs job --lines 10"), /line-1990/);

    await sh("echo 'echo later' >/run/job; systole resource logs job -f --lines 0 >/run/followed 2>&1 </dev/null &");
    await eventually(async () => (await sh("systemctl start job; cat /run/followed")).includes("later"), "it follows");
    assert.doesNotMatch(await sh("cat /run/followed"), /line-/);
  });
}
