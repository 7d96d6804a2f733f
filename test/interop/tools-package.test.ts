// Tests the package systole-pacemaker-tools with real dpkg, beside a running Pacemaker and instead of it. The machine
// is an overlay on the host's files.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { buildPackage } from "../../runtime/packaging/build-package.ts";
import { toolsPackage } from "../../runtime/packaging/tools-package.ts";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";

const NAME = "systole-pacemaker-tools";
const WORK = "/run/work";
const SETTINGS = `/etc/default/${NAME}`;

/**
 * Sets up the machine. It hides sysrq, through which Pacemaker could reboot the host. It turns off the indexing of
 * manual pages, which would take most of the time.
 */
const MACHINE = `ip link set lo up
mount -t tmpfs -o mode=755 run /run; mount -t tmpfs shm /dev/shm; mkdir ${WORK}
if [ -e /proc/sysrq-trigger ]; then mount --bind /dev/null /proc/sysrq-trigger; fi
mount --bind -o ro /proc/sys /proc/sys
for name in usr etc var; do
  mkdir ${WORK}/$name{,.work}
  mount -t overlay -o lowerdir=/$name,upperdir=${WORK}/$name,workdir=${WORK}/$name.work overlay /$name
done
rm -rf /var/lib/man-db/auto-update /var/lib/pacemaker/cib/* /etc/systole`;

/** The real package takes a minute to build, and debian-package.test.ts installs it. */
const SYSTOLE_STAND_IN = `mkdir -p /usr/lib/systole; ln -s ${ROOT} /usr/lib/systole/release
printf '#!/bin/sh\\nexec ${process.execPath} ${ROOT}/dist/systole.mjs "$@"\\n' | install /dev/stdin /usr/bin/systole
mkdir -p ${WORK}/systole/DEBIAN`;

const standIn = (version: string) => `cd ${WORK}
printf 'Package: systole\\nVersion: ${version}\\nArchitecture: all\\nMaintainer: none\\nDescription: none\\n' >systole/DEBIAN/control
dpkg-deb --build systole systole.deb`;

/** Makes NAME.deb of the programs of an installed package. */
const repack = (name: string) => `cd ${WORK}; mkdir -p ${name}/DEBIAN
dpkg --status ${name} | grep -E '^(Package|Version|Architecture|Maintainer|Description):' >${name}/DEBIAN/control
dpkg --listfiles ${name} | grep -E '^/usr/(sbin/|lib/pacemaker/)' | cut -c 2- | (cd /; xargs cp -a --parents -t ${WORK}/${name})
dpkg-deb -Znone --build ${name} ${name}.deb`;

const SNAPSHOT = `find /usr/sbin /usr/lib/pacemaker ! -type d -printf '%p %y %m %s %l\\n' | sort; dpkg-divert --list; ls -d /usr/lib/systole*`;

function attempt(script: string) {
  return spawnSync("setsid", ["--wait", "bash", "-eo", "pipefail", "-c", script], { encoding: "utf8" });
}

function sh(script: string): string {
  const { status, stdout, stderr } = attempt(script);
  assert.equal(status, 0, `${script}\n${stdout}${stderr}`);
  return stdout.trim();
}

const dpkg = (words: string) => sh(`cd ${WORK}; dpkg --force-unsafe-io ${words}`);
const onTerminal = (command: string) => `script --quiet --return --command '${command}' /dev/null`;

function build(version: string, dist = join(ROOT, "dist")): Promise<string> {
  return buildPackage(toolsPackage(version, dist), { folder: WORK, workDirectory: WORK, compression: "none" });
}

/** Which manager answers a query of the CIB. */
function reached(command = "cibadmin --query"): string {
  const { status, stdout } = attempt(command);
  if (status !== 0) return `exit code ${status}`;
  return stdout.includes('uname="solo"') ? "systole" : "pacemaker";
}

/**
 * Asserts that crm_attribute exists at every moment of `work`, because Pacemaker's agents may call it. The pause
 * between two looks is shorter than the start of a program.
 */
function withoutGap(work: () => void): void {
  const loop = `until [ -e stop ]; do [ -x /usr/sbin/crm_attribute ] || echo gap; read -t 0.0005 <>pause; done`;
  sh(`cd ${WORK}; rm -f stop; [ -p pause ] || mkfifo pause; setsid -f bash -c '${loop}' >gaps 2>&1`);
  try {
    work();
  } finally {
    sh(`touch ${WORK}/stop`);
  }
  assert.equal(sh(`sort -u ${WORK}/gaps`), "");
}

async function startPacemaker(): Promise<void> {
  const conf =
    "totem {\nversion: 2\ncluster_name: old\n}\nquorum {\nprovider: corosync_votequorum\n}\nnodelist {\nnode {\nname: former\nnodeid: 1\nring0_addr: 127.0.0.1\n}\n}";
  sh(`echo '${conf}' >/etc/corosync/corosync.conf; setsid -f corosync -f >${WORK}/corosync.log 2>&1`);
  await eventually(() => attempt("corosync-quorumtool -s").status === 0, "Corosync runs");
  sh(`setsid -f pacemakerd >${WORK}/pacemaker.log 2>&1`);
  await eventually(() => reached() === "pacemaker", "Pacemaker runs");
}

function installsBesidePacemaker(file: string): void {
  withoutGap(() => dpkg(`--install systole.deb ${file}`));
  assert.equal(sh("find /usr/sbin/pacemakerd /usr/lib/pacemaker -type l"), "", "the daemons are not diverted");
  assert.equal(reached(onTerminal("cibadmin --query")), "pacemaker");
  assert.match(sh("pcs cluster corosync"), /cluster_name: old/);
}

/** A caller at a terminal must say which manager it means, or gets exit code 78 (invalid configuration). */
function choosesWhileBothRun(): void {
  assert.equal(reached(), "pacemaker", "an unattended caller");
  assert.equal(reached(onTerminal("cibadmin --query")), "exit code 78");
  assert.equal(reached(onTerminal("pcs cluster cib")), "exit code 78");
  // This command of pcs clears the environment of cibadmin.
  sh("SYSTOLE_SOCKET=/run/systole/control.sock pcs resource defaults update priority=7");
  assert.match(sh("systole cib query"), /name="priority"/);
  assert.doesNotMatch(sh("cibadmin --query"), /name="priority"/);
  for (const manager of ["systole", "pacemaker"]) {
    sh(`echo PREFER=${manager} >${SETTINGS}`);
    assert.equal(reached(onTerminal("cibadmin --query")), manager);
    assert.equal(reached("PCMK_service=pacemakerd cibadmin --query"), "pacemaker", "an agent of Pacemaker");
    assert.equal(reached("SYSTOLE_SOCKET=/run/systole/control.sock cibadmin --query"), "systole");
  }
  assert.match(sh("SYSTOLE_SOCKET=/run/systole/control.sock corosync-quorumtool -l"), /former/);
  sh(`: >${SETTINGS}`);
}

function replacesPacemaker(): void {
  const conf = sh("cat /etc/corosync/corosync.conf");
  assert.equal(reached("PCMK_service=pacemakerd cibadmin --query"), "systole", "a service that Pacemaker had started");
  assert.match(sh("pcs cluster corosync"), /cluster_name: new[\s\S]*name: solo/);
  assert.equal(sh("cat /etc/corosync/corosync.conf"), conf);
  // Without --force-depends: crmsh is content with our package.
  dpkg("--remove pacemaker pacemaker-cli-utils");
  assert.match(sh("/usr/lib/pacemaker/pacemaker-controld version"), /^CRM Version: 2\.1\.5/);
  assert.match(sh("crm status"), /Online: \[ solo \]/);
  dpkg("--remove pcs");
  assert.notEqual(attempt("test -L /usr/sbin/pcs").status, 0);
  dpkg("--install pcs.deb pacemaker.deb pacemaker-cli-utils.deb");
  assert.equal(sh("readlink /usr/sbin/pcs"), `/usr/lib/${NAME}/dispatch`);
  assert.equal(sh("find /usr/sbin/pacemakerd /usr/lib/pacemaker -type l"), "");
  assert.equal(reached(), "systole");
}

const skip = requires({ pacemakerd: "pacemaker", pcs: "pcs", crm: "crmsh" });

inNamespaces("the package of Pacemaker's commands", { skip }, () => {
  test("it installs beside Pacemaker, follows the manager that runs, replaces Pacemaker, and leaves no trace", async () => {
    for (const script of [MACHINE, SYSTOLE_STAND_IN, standIn("1")]) sh(script);
    for (const name of ["pacemaker", "pacemaker-cli-utils", "pcs"]) sh(repack(name));
    const before = sh(SNAPSHOT);
    await startPacemaker();
    installsBesidePacemaker(await build("1"));
    sh("systole cluster init new --node solo --address 127.0.0.1 --set persistTimeoutMs=60000");
    choosesWhileBothRun();

    // The next release has one tool less.
    sh(`${standIn("2")}; mkdir dist; cp -r ${ROOT}/dist/cluster-tools dist; rm dist/cluster-tools/crm_master`);
    const next = await build("2", `${WORK}/dist`);
    withoutGap(() => dpkg(`--install systole.deb ${next} pacemaker-cli-utils.deb`));
    sh(`cmp /usr/sbin/crm_master ${WORK}/pacemaker-cli-utils/usr/sbin/crm_master`);
    assert.equal(reached(), "pacemaker");

    // In this PID namespace, these are the daemons that the test has started.
    sh("kill -KILL $(pidof pacemakerd) $(pidof /usr/lib/pacemaker/pacemaker-*) $(pidof corosync)");
    await eventually(() => reached() === "systole", "Pacemaker is gone");
    replacesPacemaker();
    withoutGap(() => dpkg(`--purge ${NAME}`));
    assert.equal(sh(SNAPSHOT), before);
  });
});
