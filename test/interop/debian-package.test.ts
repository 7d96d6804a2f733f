// Tests the Debian package and the RPM with real dpkg, rpm and systemd: install, start, upgrade while a service runs,
// and removal.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { machine, tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { releaseVersion } from "../../runtime/os/version.ts";
import { nodeRelease } from "../../runtime/packaging/node-release.ts";
import { DEPENDS, SUGGESTS } from "../../runtime/packaging/relations.ts";
import { bundledFiles, bundledManifest } from "../../runtime/plugin-host/catalogue/bundled.ts";
import { ROOT, readPage } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy, pairs, processesOf } from "../lab/cluster.ts";
import { SYSTEMD, systemdMachines, UNIT } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD, "overlays", {
  dpkg: "dpkg",
  rpmbuild: "rpm",
  pcs: "pcs",
  cibadmin: "pacemaker-cli-utils",
  openssl: "openssl",
});

const output = mkdtempSync(join(tmpdir(), "systole-debian-"));
after(() => rmSync(output, { recursive: true, force: true }));

/** The files of the packages, which the first call builds. */
function packages(): { readonly main: string; readonly tools: string; readonly rpm: string } {
  const architecture = execFileSync("dpkg", ["--print-architecture"], { encoding: "utf8" }).trim();
  const main = join(output, `systole_${releaseVersion()}_${architecture}.deb`);
  const tools = join(output, `systole-pacemaker-tools_${releaseVersion()}_all.deb`);

  const args = ["--import", "tsx", "runtime/packaging/main.ts", "--quick", "--rpm", "--folder", output];
  if (!existsSync(tools)) execFileSync(process.execPath, args, { cwd: ROOT, stdio: ["ignore", "ignore", "inherit"] });
  return { main, tools, rpm: join(output, `systole-${releaseVersion()}-1.${machine()}.rpm`) };
}

/** Boots three machines. The test installs the package on n1, where `run` runs; the others run the local build. */
async function begin(t: TestContext) {
  const machines = systemdMachines(({ name }) => (name === "n1" ? undefined : UNIT));
  const cluster = await Cluster.create(t, { networks: true, machines });
  for (const node of cluster.nodes) cluster.start(node);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const run = (program: string, ...args: string[]) => cluster.machine(one).run(program, ...args);
  await eventually(() => hasBooted(run), "the machine of n1 has booted");
  return { cluster, one, two, three, run };
}

function hasBooted(run: Run): boolean {
  try {
    return run("systemctl", "is-active", "multi-user.target") === "active";
  } catch {
    return false;
  }
}

function appConfiguration(cluster: Cluster, home: ClusterNode): string {
  const fencing = `<primitive id="power" class="stonith" type="systole:dummy"><instance_attributes id="power-i">${pairs("power", { directory: cluster.directory })}</instance_attributes></primitive>`;
  const constraints = `<rsc_location id="home" rsc="app" node="${home.name}" score="50"/>`;
  return configuration(cluster, { fencing, resources: dummy("app"), constraints });
}

type Run = (program: string, ...args: string[]) => string;

/**
 * Adapts the console's unit to the test machine, which sees only linked units, lacks a device that PrivateDevices
 * needs, and has the socket in a private directory.
 */
function linkWebUnit(run: Run, node: ClusterNode): void {
  run("ln", "-s", "/usr/lib/systemd/system/systole-web.service", "/run/systemd/system/");
  run("ln", "-s", "pts/ptmx", "/dev/ptmx");
  run("chmod", "a+x", node.directory);
  configureWeb(run, "socket", `[Service]\nBindReadOnlyPaths=${node.directory}:/run/systole`);
}

function configureWeb(run: Run, name: string, text: string): void {
  const directory = "/run/systemd/system/systole-web.service.d";
  run("sh", "-c", `mkdir -p ${directory} && printf '%s\\n' "$0" >${directory}/${name}.conf`, text);
  run("systemctl", "daemon-reload");
}

/** Waits until the console shows the node's state to the holder of the token. */
async function webShowsNode(run: Run, url: string, token: string): Promise<void> {
  const script = `const [, url, token] = process.argv;
    const post = (path, body, cookie = "") =>
      fetch(url + path, { method: "POST", headers: { "content-type": "application/json", cookie }, body: JSON.stringify(body) });
    post("/api/login", { token })
      .then(({ headers }) => post("/api/query/recentEvents", {}, headers.get("set-cookie").split(";")[0]))
      .then(({ status }) => console.log(status), console.log);`;
  const trust = url.startsWith("https:") ? ["NODE_EXTRA_CA_CERTS=/etc/systole/console.crt"] : [];
  const status = () => run("env", ...trust, "/usr/lib/systole/release/bin/node", "-e", script, url, token);
  await eventually(() => status() === "200", `the console at ${url} answers a query`, { state: status });
}

/**
 * Fakes an earlier version in package.json. `directory`: "release" for the installed files, "current" for those of the
 * running node.
 */
function labelAsOldRelease(run: Run, directory: "release" | "current", version: string): void {
  run("sed", "-i", `s/"${releaseVersion()}"/"${version}"/`, `/usr/lib/systole/${directory}/package.json`);
}

/** Follows docs/operate/web-access.md. */
function enableWebTls(run: Run): void {
  const subject = "-subj /CN=console -addext subjectAltName=IP:127.0.0.1";
  const files = "-keyout /etc/systole/console.key -out /etc/systole/console.crt";
  run("sh", "-c", `openssl req -x509 -newkey ed25519 -nodes ${subject} ${files} 2>/dev/null`);
  // LoadCredential needs shared mounts, which systemd sets up itself only outside a container.
  run("mount", "--make-shared", "/run");
  const dropIn = readPage("docs/operate/web-access.md").blocks.find(({ language }) => language === "ini");
  configureWeb(run, "tls", dropIn?.text ?? "");
}

test("the package installs, upgrades while a service runs, and is removed", { skip }, async (t) => {
  const { main, tools } = packages();
  const { cluster, one, two, three, run } = await begin(t);
  // A minimal host excludes documentation.
  const install = (file: string) =>
    run("dpkg", "--path-include=/usr/share/doc/*", "--force-unsafe-io", "--install", file);
  const show = (property: string) => run("systemctl", "show", "--value", `--property=${property}`, "systole");
  const program = () => run("readlink", `/proc/${show("MainPID")}/exe`);

  // Indexing the manual pages is slow.
  run("rm", "-f", "/var/lib/man-db/auto-update");
  install(main);
  assert.match(run("zgrep", "-A8", "^saxes ", "/usr/share/doc/systole/third-party-licences.gz"), /Permission to use/);
  assert.equal(run("systole", "--version"), readFileSync(join(ROOT, "dist/version"), "utf8").trim());
  assert.equal(show("ActiveState"), "inactive", "there is no configuration yet");
  assert.equal(run("find", "/etc/systemd", "-name", "systole*"), "", "it is not enabled");
  run("test", "-f", "/usr/lib/systemd/system/systole-patch.service");
  run("test", "-f", "/usr/lib/systemd/system/systole-remote.service");
  assert.match(run("cat", "/usr/lib/firewalld/services/systole.xml"), /"udp" port="7405".*"tcp" port="7405"/s);
  assert.equal(run("stat", "--format=%a %U", "/etc/systole"), "700 root");
  assert.equal(run("stat", "--format=%a %U", "/etc/systole/plugins.d"), "700 root");
  assert.match(run("getent", "group", "systole", "systole-admin"), /^systole:.*\nsystole-admin:/);
  const completed =
    'source /usr/share/bash-completion/completions/systole; COMP_LINE="systole tick" COMP_POINT=12; _systole; echo "$COMPREPLY"';
  assert.equal(run("bash", "-c", completed), "ticket");
  assert.equal(run("/usr/lib/systole/release/bin/node", "--version"), `v${(await nodeRelease()).version}`);
  assert.equal(run("dpkg", "--verify", "systole").replace(/^missing .*\/usr\/share\/man\/.*\n?/gm, ""), "");
  // The container of a bundle gets only node_modules/, dist/ and package.json.
  const mapped = run("/usr/lib/systole/current/bin/node", "--print", 'fs.readFileSync("/proc/self/maps", "utf8")');
  assert.deepEqual(mapped.match(/\/usr\/lib\/systole\/(?!copy\.\w+\/node_modules\/).*/g), null);
  run("test", "-x", "/usr/lib/systole/current/dist/cluster-tools/crm_master");
  run("cp", one.configPath, "/etc/systole/node.json");
  assert.match(run("systole", "node", "--check", "/etc/systole/node.json"), /is valid/);
  run("systemctl", "start", "systole");
  await cluster.together(...cluster.nodes);
  await cluster.give(two, appConfiguration(cluster, one));
  await cluster.runs(two, "app", (on) => on === "n1");
  const service = await processesOf(cluster, one, "sleep");
  assert.equal(service.length, 1);
  assert.match((await cluster.client(one).call("status", {})).plugins.held, /Deno/);

  linkWebUnit(run, one);
  run("systemctl", "start", "systole-web");
  const { token } = JSON.parse(run("systole", "web", "token", "create", "alice", "--role", "administrator", "--json"));
  await webShowsNode(run, "http://127.0.0.1:7900", token);
  const webPid = run("systemctl", "show", "--value", "--property=MainPID", "systole-web");
  assert.equal(run("stat", "--format=%U", `/proc/${webPid}`), "systole-web");
  // TLS takes effect only at a restart, so it shows below that the upgrade has restarted the console.
  enableWebTls(run);

  const before = { node: show("MainPID"), program: program() };
  // dpkg takes the same steps for a reinstallation as for a newer version.
  labelAsOldRelease(run, "current", "0.3.0");
  assert.match(install(main), /install 0\.4\.0.*systole stop --keep-services && systemctl start systole/s);
  assert.deepEqual({ node: show("MainPID"), program: program() }, before, "the node runs on with its files");
  await webShowsNode(run, "https://127.0.0.1:7900", token);
  run("rm", "/etc/systole/console.crt", "/etc/systole/console.key");
  install(tools);
  for (const name of ["systole", "systole-pacemaker-tools"])
    run("cmp", join(ROOT, "NOTICE"), `/usr/share/doc/${name}/NOTICE`);
  run(
    "sh",
    "-c",
    `printf 'PREFER=systole\\nSYSTOLE_SOCKET=${one.socketPath}\\n' >/etc/default/systole-pacemaker-tools`,
  );

  run("systole", "stop", "--keep-services", "--socket", one.socketPath);
  run("pcs", "cluster", "start");
  await cluster.together(...cluster.nodes);
  await cluster.runs(one, "app", (on) => on === "n1");
  assert.notEqual(program(), before.program);
  assert.equal(run("sh", "-c", "ls -d /usr/lib/systole/copy.*"), run("realpath", "/usr/lib/systole/current"));
  assert.deepEqual(await processesOf(cluster, one, "sleep"), service, "the same process");
  const crmMon = () => run("env", "--ignore-environment", "/usr/sbin/crm_mon", "-1");
  await eventually(() => /app\s.*Started n1/.test(crmMon()), "crm_mon shows the service", { state: crmMon });
  assert.match(run("pcs", "resource", "describe", "systemd:systole"), /Systole cluster node.*monitor/s);
  run("dpkg", "--purge", "systole-pacemaker-tools");

  run("dpkg", "--remove", "systole");
  assert.equal(run("systemctl", "show", "--value", "--property=MainPID", "systole-web"), "0");
  await cluster.together(two, three);
  await cluster.runs(two, "app", (on) => on !== "n1");
  assert.deepEqual(
    cluster.watch.events.filter(({ code }) => /fence/.test(code)),
    [],
  );
  assert.match(run("dpkg", "--purge", "systole"), /Your files in \/etc\/systole stay/);
  const left =
    "ls -d /usr/lib/systole /usr/bin/systole /var/lib/systole-web /var/log/systole /etc/logrotate.d/systole /etc/systole/* 2>/dev/null || true";
  assert.equal(run("sh", "-c", left), "/etc/systole/node.json");
});

test("the RPM has the files of the Debian package, and is upgraded while a service runs", { skip }, async (t) => {
  const { main, rpm } = packages();
  const listed = (script: string, file: string) =>
    execFileSync("sh", ["-c", script, file], { encoding: "utf8", maxBuffer: 2 ** 24 }).split("\n");
  const inRpm = new Set(listed('rpm --query --list --package "$0"', rpm));
  const inDebian = listed(`dpkg-deb --fsys-tarfile "$0" | tar --list | grep -v '/$' | cut -c2-`, main);
  assert.deepEqual(inDebian.filter((path) => !inRpm.has(path)).sort(), [
    "/usr/share/doc/systole/changelog.gz",
    "/usr/share/lintian/overrides/systole",
    "/usr/share/zsh/vendor-completions/_systole",
  ]);

  const { cluster, one, two, three, run } = await begin(t);
  // Debian's own packages are not in this database, so no dependency could be met.
  const manage = (...args: string[]) => run("rpm", "--dbpath", "/var/lib/test-rpm", "--nodeps", ...args);
  const pid = () => run("systemctl", "show", "--value", "--property=MainPID", "systole");
  assert.doesNotMatch(manage("--install", rpm), /0\.4\.0/);
  run("cmp", join(ROOT, "LICENSE"), "/usr/share/licenses/systole/LICENSE");
  assert.equal(manage("--verify", "systole"), "");
  assert.equal(run("stat", "--format=%a %U", "/etc/systole"), "700 root");
  run("cp", one.configPath, "/etc/systole/node.json");
  run("systemctl", "start", "systole");
  await cluster.together(...cluster.nodes);
  await cluster.give(two, appConfiguration(cluster, one));
  await cluster.runs(two, "app", (on) => on === "n1");
  const before = { node: pid(), service: await processesOf(cluster, one, "sleep") };

  // A reinstallation runs the scripts of an upgrade, also those of the package that goes.
  labelAsOldRelease(run, "release", "0.1.0");
  assert.match(manage("--reinstall", rpm), /install 0\.4\.0.*systole stop --keep-services && systemctl start systole/s);
  assert.deepEqual({ node: pid(), service: await processesOf(cluster, one, "sleep") }, before);
  run("test", "-x", run("readlink", `/proc/${pid()}/exe`));

  manage("--erase", "systole");
  await cluster.together(two, three);
  await cluster.runs(two, "app", (on) => on !== "n1");
  const left = "ls -d /usr/lib/systole /usr/bin/systole /etc/systole/* 2>/dev/null || true";
  assert.equal(run("sh", "-c", left), "/etc/systole/node.json");
});

test("lintian finds no error", { skip: requires({ dpkg: "dpkg", rpmbuild: "rpm", lintian: "lintian" }) }, () => {
  const { main, tools } = packages();
  // Only a package made with --quick is not compressed.
  const quick = "uses-no-compression-for-control-tarball,uses-no-compression-for-data-tarball";
  // These report no errors, and are slow: the first checks the spelling of every string in Node.js and Deno.
  const omissions = ["--dont-check-part", "binaries/spelling,languages/javascript/embedded"];
  const args = ["--allow-root", "--fail-on", "error", "--suppress-tags", quick, ...omissions, main, tools];
  const { status, stdout, stderr } = spawnSync("lintian", args, { encoding: "utf8" });
  assert.equal(status, 0, stdout + stderr);
});

/** The Debian package with this program. dpkg knows a file by the path from before /usr was merged. */
function packageOf(program: string): string | undefined {
  const paths = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"].map((directory) => join(directory, program));
  return spawnSync("dpkg-query", ["--search", ...paths], { encoding: "utf8" }).stdout.match(/^[\w.+-]+(?=: )/m)?.[0];
}

test("the package depends on what the bundled plugins run", { skip: requires({ dpkg: "dpkg" }) }, async () => {
  const programs = new Set<string>();
  for (const kind of ["resource-agent", "fence-device"] as const)
    for (const name of bundledFiles(kind).keys()) {
      const manifest = await bundledManifest({ kind, name });
      assert.ok(typeof manifest !== "string");
      const { run = [], daemon = [] } = manifest.permissions;
      for (const line of [...run, ...daemon]) programs.add(line.split(" ")[0] ?? "");
    }
  // A program that is a parameter is the service itself.
  // rpm is asked only while it is running.
  const fixed = [...programs].filter((program) => !program.includes("{") && program !== "rpm");
  assert.ok(fixed.includes("ping"));
  const isEssential = (name: string) =>
    /^Essential: yes$/m.test(execFileSync("dpkg", ["--status", name], { encoding: "utf8" }));
  const postgresqlPrograms = "postgres psql pg_basebackup pg_controldata pg_ctl pg_isready pg_rewind pg_waldump".split(
    " ",
  );
  // Only some plugins need these, or only with a parameter that is off by default.
  const optional: Readonly<Record<string, string>> = {
    systemctl: "systemd",
    journalctl: "systemd",
    virsh: "libvirt-clients",
    podman: "podman",
    nft: "nftables",
    "mariadb-admin": "mariadb-client",
    "qemu-img": "qemu-utils",
    "redis-server": "redis-server",
    "valkey-server": "valkey-server",
    mariadbd: "mariadb-server",
    ...Object.fromEntries(postgresqlPrograms.map((name) => [name, "postgresql"])),
  };
  const undeclared = fixed.flatMap((program) => {
    // The database agents name the directories of several distributions.
    const suggested = optional[basename(program)];
    const name = suggested ?? packageOf(program);
    if (name === undefined) return `${program} is not installed`;
    return (suggested ? SUGGESTS : DEPENDS).includes(name) || isEssential(name) ? [] : `${program} of ${name}`;
  });
  assert.deepEqual(undeclared, []);
});
