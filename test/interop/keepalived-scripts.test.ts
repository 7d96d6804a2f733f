// The import converts exactly those scripts that the real keepalived runs. `keepalived -t` reports only some of its
// refusals, so keepalived also runs each file, in namespaces that lead nowhere.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { importKeepalived } from "../../runtime/migration/import/keepalived/keepalived.ts";
import { keepalivedMachine } from "../../runtime/migration/import/keepalived/machine.ts";
import { localHost } from "../../runtime/migration/import/local-host.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces", { keepalived: "keepalived" });

/** A change to the script `run` or its directory, and the script's user and group. */
const CASES = [
  ...["755", "644", "601", "775", "757"].map((mode) => [`chmod ${mode} run`, ""]),
  ...["777", "1777"].map((mode) => [`chmod ${mode} .`, ""]),
  ...["chown nobody run", "chown nobody .", "chmod 775 run; chgrp nogroup run"].map((change) => [change, ""]),
  ...["rm run", "rm run; mkdir run", "sed -i 1d run", "sed -i '1s/$/\\r/' run"].map((change) => [change, ""]),
  ["mv run real; chown nobody real; ln -s real run", ""],
  ["mv run ../real; ln -s ../real run; chmod 777 .", ""],
  ...["757 run", "700 run", "700 .", "4757 run"].map((change) => [`chmod ${change}`, "nobody"]),
  ["chmod 750 run; chgrp nogroup run", "nobody"],
  ["chmod 757 run", "nobody root"],
  ...["root", "nobody-such", "nobody no-such"].map((user) => [":", user]),
];

function directoryFor(t: TestContext): string {
  const directory = mkdtempSync("/tmp/systole-keepalived-");
  t.after(() => rmSync(directory, { recursive: true }));
  execFileSync("sh", ["-c", "chmod 755 .; mkdir -m 777 ran"], { cwd: directory });
  return directory;
}

/** The text of a VRRP instance with its own address and check. `at` is its number. */
function instance(at: number, check: string, user = "", notify = ""): string {
  return `vrrp_script check${at} {\nscript "${check}"\ntimeout 60\n${user && `user ${user}`}\n}
vrrp_instance router${at} {\ninterface eth0\nvirtual_router_id ${at + 1}\nversion 3\nadvert_int 0.1
virtual_ipaddress {\n192.0.2.${at + 100}\n}\ntrack_script {\ncheck${at}\n}\n${notify}\n}\n`;
}

function imported(text: string) {
  const file = { path: "keepalived.conf", text };
  const machine = { ...localHost(), ...keepalivedMachine(async () => "") };
  return importKeepalived({ file, node: "n1", peers: new Map([["n2", file]]), out: "cib.xml" }, machine);
}

for (const globals of ["", "enable_script_security", "enable_script_security\nscript_user root"]) {
  test(`scripts are judged as by keepalived, with ${JSON.stringify(globals)}`, { skip }, async (t) => {
    const cwd = directoryFor(t);
    writeFileSync(`${cwd}/script`, `#!/bin/sh\n: > ${cwd}/ran/$1\n`);
    const instances = CASES.map(([change, user], at) => {
      execFileSync("sh", ["-ec", `install -D script ${at}/run; cd ${at}; ${change}`], { cwd });
      return instance(at, `${cwd}/${at}/run check-${at}.`, user, `notify "${cwd}/${at}/run notify-${at}." ${user}`);
    });
    const text = `global_defs {\n${globals}\n}\n${instances.join("")}`;
    writeFileSync(`${cwd}/conf`, text, { mode: 0o644 });

    const { content } = await imported(text);
    // Each script that keepalived runs leaves a file with its name in ran/.
    const names = CASES.flatMap((_, at) => [`check-${at}.`, `notify-${at}.`]);
    const converted = names.filter((name) => content.includes(`run ${name}`) || content.includes(`real ${name}`));

    // That all addresses come up shows that keepalived ignores the other checks, instead of failing them.
    const script = `mount -t tmpfs none /run; ip link add eth0 type veth; ip link set veth0 up; ip link set eth0 up
      ip address add 192.0.2.1/24 dev eth0; keepalived -t -f $PWD/conf 2>report; keepalived -Pn -f $PWD/conf &
      until [ $(ip -4 -o address | tee held | grep -c /32) = ${CASES.length} ] && (cd ran; ls ${converted.join(" ")}); do sleep 0.2; done`;
    const options = { cwd, stdio: "ignore", timeout: 120_000, killSignal: "SIGKILL" } as const;
    const { status } = spawnSync("unshare", ["-nmpf", "--kill-child", "--mount-proc", "sh", "-c", script], options);

    assert.deepEqual(
      converted,
      names.filter((name) => existsSync(`${cwd}/ran/${name}`)),
    );
    assert.equal(
      status,
      0,
      readFileSync(`${cwd}/held`, "utf8")
        .match(/\S+\/32/g)
        ?.join(" "),
    );
    const refused = [...readFileSync(`${cwd}/report`, "utf8").matchAll(/track script check(\d+)/g)];
    assert.notEqual(refused.length, 0);
    for (const [, at] of refused) assert.ok(!converted.includes(`check-${at}.`), at);
  });
}

test("a check that stops keepalived gets a warning", { skip }, async (t) => {
  const path = `${directoryFor(t)}/check`;
  const isWarned = async (body: string, command = path) => {
    writeFileSync(path, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
    return (await imported(instance(0, command))).findings.some(
      ({ line, verdict }) => line === 2 && verdict === "changed",
    );
  };

  for (const body of ["/etc/init.d/keepalived stop", "pkill keepalived", "P=$(cat /run/keepalived.pid)\nkill $P"])
    assert.ok((await isWarned(body)) && (await isWarned(body, `sh ${path}`)), body);
  for (const body of ["# killall keepalived", "killall -0 nginx >>/etc/keepalived/keepalived.log", "pidof keepalived"])
    assert.ok(!(await isWarned(body)), body);
});
