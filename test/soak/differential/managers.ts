// How each cluster manager is installed and started on a node of the lab. Everything else is the same for both.

import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { NODES } from "./configuration.ts";

/** Each node loss takes this long. A shorter time would get healthy nodes fenced on a busy machine. */
export const DETECTION_MS = 8_000;

export interface Manager {
  readonly name: "pacemaker" | "systole";
  /** Prepares the lab's directory. Its `bin` is first in the PATH of a node's init. */
  prepare(directory: string): void;
  /** Shell commands for a node that has booted. */
  readonly install: string;
  /** The shell command of the daemon, which shuts down in order on SIGTERM. */
  readonly daemon: string;
}

/** Without it, the first election starts after 20 s. */
const FIRST_CIB = `<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config>
<cluster_property_set id="cib-bootstrap-options"><nvpair id="deadtime" name="dc-deadtime" value="5s"/></cluster_property_set>
</crm_config><nodes/><resources/><constraints/></configuration><status/></cib>`;

export const PACEMAKER: Manager = {
  name: "pacemaker",
  prepare: (directory) => writeFileSync(join(directory, "first-cib.xml"), FIRST_CIB),
  install: "cd /var/lib/pacemaker/cib; [ -e cib.xml ] || install -o hacluster -m 600 /run/lab/first-cib.xml cib.xml",
  daemon: "pacemakerd -f",
};

export function systole(program: string): Manager {
  const prepare = (directory: string): void => {
    // The lab would start Corosync.
    mkdirSync(join(directory, "bin"));
    for (const name of ["corosync", "corosync-quorumtool"]) symlinkSync("/bin/true", join(directory, "bin", name));
    const tools = join(dirname(program), "cluster-tools");
    mkdirSync(join(directory, "tools"));
    for (const name of readdirSync(tools)) {
      const script = `#!/bin/sh\nSYSTOLE_JAVASCRIPT='${process.execPath}' exec '${join(tools, name)}' "$@"\n`;
      writeFileSync(join(directory, "tools", name), script, { mode: 0o755 });
    }
    spawnSync(process.execPath, [program, "key", "new", join(directory, "cluster.key")]);
    const nodes = NODES.map((name, index) => ({
      id: index + 1,
      name,
      links: [{ address: `10.77.0.${index + 1}`, port: 7405 }],
    }));
    for (const node of NODES) {
      const files = { keyFile: "cluster.key", stateDirectory: `state-${node}` };
      const timing = { detectionTimeoutMs: DETECTION_MS, persistTimeoutMs: 60_000 };
      const config = { cluster: "lab", node, nodes, ...files, ...timing };
      writeFileSync(join(directory, `${node}.json`), JSON.stringify(config));
    }
  };
  return {
    name: "systole",
    prepare,
    install: "cp --remove-destination /run/lab/tools/* /usr/sbin",
    daemon: `'${process.execPath}' '${program}' node /run/lab/$(hostname).json`,
  };
}
