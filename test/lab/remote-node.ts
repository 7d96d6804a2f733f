// Adds a remote node to a cluster of real processes.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freePort } from "../free-port.ts";
import type { Scope } from "../scope.ts";
import { type Cluster, type ClusterNode, PROGRAM } from "./cluster.ts";
import { Machine } from "./machine.ts";

/** Joins r1, and returns its machine. `start` runs its daemon again. */
export async function addRemoteNode(scope: Scope, cluster: Cluster, member: ClusterNode) {
  const directory = join(cluster.directory, "r1");
  mkdirSync(directory, { mode: 0o700 });
  const [configPath = "", socketPath = "", logPath = ""] = ["remote.json", "control.sock", "remote.log"].map((name) =>
    join(directory, name),
  );
  const machine = new Machine({ id: 21, name: "r1", directory, configPath, socketPath, logPath }, undefined);
  scope.after(() => machine.dispose());

  const added = await cluster.sh(member, `systole remote add r1 --address 127.30.0.21:${await freePort()} --json`);
  const command = `systole remote join ${JSON.parse(added).token} --dir ${directory}`;
  await cluster.sh("client", `${command} --no-start --set listen.address=127.30.0.21`);
  const start = (environment: Record<string, string> = {}) =>
    machine.start([process.execPath, PROGRAM, "remote", "run", configPath], environment);
  start();
  await cluster.sh("client", command);
  return { machine, start };
}
