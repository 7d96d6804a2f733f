// Runs Debian's ocf-tester on each bundled agent, exported, with its real program and private network and mount
// namespaces. Left out are `systemd-unit`, `container` and `virtual-machine`, which need a machine with their manager.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { bundledAgentNames } from "../lab/bundled-agents.ts";
import { PROGRAM } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const TIME_MS = 240_000;
const NETWORK = `ip link set lo up && ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up && mount -t sysfs sysfs /sys`;

/** How to test one agent: a program that it needs, the Debian package of that program, and its parameters. */
interface AgentCase {
  readonly program: string;
  readonly debian: string;
  readonly parameters: Readonly<Record<string, string>>;
  /** Shell command that sets up the prerequisites. */
  readonly before?: string;
}

function casesIn(directory: string): Readonly<Record<string, AgentCase>> {
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const web = `pid ${directory}/nginx.pid; error_log ${directory}/nginx.log; events {}
http { access_log off; server { listen 127.0.0.1:80; } }`;
  const balancer = `defaults\n mode http\n timeout client 5s\n timeout server 5s\n timeout connect 5s\nfrontend f\n bind 127.0.0.1:81\n`;
  const binaries = `$(ls -d /usr/lib/postgresql/*/bin | tail -1)`;
  const network = { program: "ip", debian: "iproute2" };
  return {
    dummy: { ...network, parameters: {} },
    stateful: { ...network, parameters: {} },
    process: { ...network, parameters: { program: "/bin/sleep", arguments: "300" } },
    nginx: { program: "nginx", debian: "nginx-light", parameters: { configuration: file("nginx.conf", web) } },
    haproxy: { program: "haproxy", debian: "haproxy", parameters: { configuration: file("haproxy.cfg", balancer) } },
    filesystem: { ...network, parameters: { device: "tmpfs", directory: join(directory, "mounted"), type: "tmpfs" } },
    "ip-address": { ...network, parameters: { address: "192.0.2.10/24 2001:db8::1/64", device: "v0" } },
    "http-check": {
      program: "python3",
      debian: "python3",
      parameters: { url: "http://127.0.0.1:82/" },
      before: `cd ${directory} && { python3 -m http.server 82 --bind 127.0.0.1 >server.log 2>&1 & } && curl -s --retry 50 --retry-connrefused --retry-delay 1 -o server.html http://127.0.0.1:82/`,
    },
    "script-notify": { ...network, parameters: { onChange: "true" } },
    "script-check": { ...network, parameters: { command: "true", attribute: "up" } },
    ping: { program: "ping", debian: "iputils-ping", parameters: { hosts: "127.0.0.1" } },
    redis: {
      program: "redis-server",
      debian: "redis-server",
      parameters: {
        configuration: file("redis.conf", `bind 127.0.0.1\ndir ${directory}\nsave ""\n`),
        user: "root",
      },
    },
    mariadb: {
      program: "mariadbd",
      debian: "mariadb-server",
      parameters: {
        configuration: file("my.cnf", "[mysqld]\ninnodb_log_file_size=8M\n"),
        dataDirectory: join(directory, "sql"),
        socket: join(directory, "sql/socket"),
      },
      before: `mariadb-install-db --defaults-file=${directory}/my.cnf --user=mysql --datadir=${directory}/sql --force >${directory}/install.log`,
    },
    postgresql: {
      program: "pg_ctlcluster",
      debian: "postgresql",
      parameters: { dataDirectory: join(directory, "database/data"), addresses: `${hostname()}=127.0.0.1` },
      before: `install -d -o postgres ${directory}/database && setpriv --reuid postgres --clear-groups ${binaries}/initdb -D ${directory}/database/data -A trust >${directory}/initdb.log`,
    },
  };
}

describe("each bundled agent, exported, passes ocf-tester", () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-tester-"));
  // ocf-tester reads the metadata as the user nobody.
  chmodSync(directory, 0o755);
  after(() => rmSync(directory, { recursive: true, force: true }));
  const cases = casesIn(directory);

  test("every bundled agent is covered", () => {
    const names = bundledAgentNames();
    assert.deepEqual([...Object.keys(cases), "systemd-unit", "container", "virtual-machine"].sort(), names);
  });

  for (const [name, { program, debian, parameters, before }] of Object.entries(cases)) {
    const skip = requires({ "ocf-tester": "resource-agents", [program]: debian }, "namespaces");
    test(name, { skip }, () => {
      const exported = spawnSync(process.execPath, [PROGRAM, "export", "ocf", name, directory], { encoding: "utf8" });
      assert.equal(exported.status, 0, exported.stderr);
      const given = Object.entries(parameters).flatMap(([key, value]) => ["-o", `${key}=${value}`]);
      const args = ["-n", `t-${name}`, ...given, join(directory, name)];
      const script = `${[NETWORK, ...(before === undefined ? [] : [before])].join(" && ")} && ocf-tester "$@"`;
      // Processes started in the namespace die with it.
      const spaces = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
      const { status, stdout, stderr } = spawnSync("unshare", [...spaces, "sh", "-c", script, "sh", ...args], {
        encoding: "utf8",
        timeout: TIME_MS,
        env: { ...process.env, HA_VARLIB: join(directory, "state") },
      });
      assert.equal(status, 0, `${stdout}${stderr}`);
      assert.match(stdout, /passed all tests/);
    });
  }
});
