// Tests the stop of a service that systemd has started. nginx and HAProxy have the units of Debian's packages.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { succeeds } from "../../runtime/os/best-effort.ts";
import { eventually } from "../eventually.ts";
import { Cluster, PROGRAM } from "../lab/cluster.ts";
import { SYSTEMD, systemdHosts } from "../lab/machines/systemd.ts";
import { requires } from "../lab/requires.ts";

const skip = requires(...SYSTEMD, "overlays", { nginx: "nginx-light", haproxy: "haproxy", memcached: "memcached" });

/** Each of `others` is a parameter that makes the resource another service. Its stop must leave the unit running. */
const SERVICES = [
  { unit: "nginx", agent: "nginx", port: 80, others: ["configuration=/etc/other.conf", "url=http://127.0.0.1:81/"] },
  { unit: "haproxy", agent: "haproxy", port: 82, others: ["configuration=/etc/other.cfg"] },
  {
    unit: "memcached",
    agent: join(import.meta.dirname, "real-service/daemons/memcached.ts"),
    port: 11211,
    others: ["port=81"],
  },
];

/** It has its own mount namespace, and listens on a wildcard. */
const MEMCACHED_UNIT = `[Service]
ExecStart=/usr/bin/memcached -u memcache
PrivateTmp=true
ProtectSystem=full
Restart=always`;

const SET_UP = `printf 'frontend web\\n bind 127.0.0.1:82\\n' >>/etc/haproxy/haproxy.cfg
  mkdir -p /run/haproxy
  touch /dev/log
  echo 'pid /run/bystander.pid; events {} http { server { listen 127.0.0.1:81; } }' >/etc/bystander.conf
  nginx -c /etc/bystander.conf 2>/dev/null`;

test("a copy is stopped together with its unit, and other servers are left alone", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1, networks: true, machines: systemdHosts });
  const node = cluster.node("n1");
  const machine = cluster.machine(node);
  machine.unit("memcached.service", MEMCACHED_UNIT);
  for (const unit of ["nginx", "haproxy"])
    machine.unit(`${unit}.service`, readFileSync(`/lib/systemd/system/${unit}.service`, "utf8"));
  cluster.start(node);
  await eventually(() => succeeds(() => machine.run("systemctl", "is-active", "multi-user.target")), "systemd runs");
  machine.run("sh", "-ec", SET_UP);

  const listeners = (port: number) => machine.run("ss", "-Hltnp", `sport = :${port}`);
  for (const { unit, agent, port, others } of SERVICES) {
    const exitCodeOf = (verb: string, ...args: string[]): number => {
      const command = [process.execPath, PROGRAM, "agent", "run", verb, agent, "--json", "--timeout", "2min", ...args];
      return JSON.parse(machine.run("sh", "-c", '"$@" --state /run/agents || true', "sh", ...command)).exitCode;
    };
    const property = (name: string) => machine.run("systemctl", "show", "--value", `--property=${name}`, unit);
    machine.run("systemctl", "start", unit);
    await eventually(() => listeners(port) !== "", `${unit} listens`);
    const bystander = listeners(81);

    for (const parameter of others) assert.equal(exitCodeOf("stop", "--params", parameter), 0, parameter);
    // The monitor fails, because the agent has not started this server.
    assert.deepEqual([property("ActiveState"), exitCodeOf("monitor")], ["active", 1], unit);

    assert.deepEqual([exitCodeOf("stop"), listeners(port)], [0, ""], unit);
    await eventually(() => /^(inactive|failed)$/.test(property("ActiveState")), `${unit} has stopped`);
    assert.deepEqual([property("NRestarts"), listeners(81)], ["0", bystander], unit);
  }
});
