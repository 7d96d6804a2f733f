// Runs Debian's Corosync and Pacemaker on the same kind of machines as the chaos campaign. Their files are overlaid on
// the system directories inside private namespaces, and disappear with them.

import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LINKS } from "../lab/network.ts";
import type { Agents } from "../soak/chaos/services.ts";

const USER = "hacluster";
const GROUP = "haclient";
const AGENTS_FOLDER = "/usr/lib/ocf/resource.d";
export const PROGRAMS = { corosync: "corosync", pacemakerd: "pacemaker", cibadmin: "pacemaker-cli-utils" };
const KEY_BYTES = 256;

export const AGENTS: Agents = { provider: "bench", device: "fence_bench" };
export const COROSYNC_LOG = "var/log/corosync/corosync.log";
export const PACEMAKER_LOG = "var/log/pacemaker/pacemaker.log";

/** A machine's daemon; `$0` is its directory. A reset by Pacemaker through sysrq must not reach the host. */
export const INIT = `
[ ! -e /proc/sysrq-trigger ] || mount --bind /dev/null /proc/sysrq-trigger || exit 1
mount -t tmpfs tmpfs /dev/shm; mount -t tmpfs tmpfs /run; mkdir -p /run/lock /run/resource-agents
for place in /var/log /var/lib/pacemaker /var/lib/corosync /etc/corosync; do mount --bind "$0$place" "$place"; done
corosync -f >/dev/null 2>&1 &
until corosync-quorumtool -s >/dev/null 2>&1 || [ $? = 2 ]; do sleep 0.1; done
pacemakerd -f >/dev/null 2>&1 &
while :; do sleep 86400 & wait $!; done`;

/** Equivalent of the bundled `process` agent, as far as this benchmark needs it. */
const AGENT = `#!/bin/sh
pid=/run/bench-$OCF_RESOURCE_INSTANCE
alive() { [ -s "$pid" ] && kill -0 "$(cat "$pid")" 2>/dev/null; }
case $1 in
start) alive && exit 0; setsid $OCF_RESKEY_program $OCF_RESKEY_arguments </dev/null >/dev/null 2>&1 & echo $! >"$pid" ;;
stop)
  alive || exit 0
  kill "$(cat "$pid")"
  for look in $(seq 100); do alive || exit 0; sleep 0.05; done
  kill -KILL "$(cat "$pid")"; while alive; do sleep 0.05; done ;;
monitor) alive || exit 7 ;;
meta-data) cat <<'END'
<?xml version="1.0"?>
<resource-agent name="process" version="1"><version>1.0</version><longdesc lang="en">Runs a program</longdesc><shortdesc lang="en">Runs a program</shortdesc>
<parameters><parameter name="program"><longdesc lang="en">Program</longdesc><shortdesc lang="en">Program</shortdesc><content type="string"/></parameter>
<parameter name="arguments"><longdesc lang="en">Arguments</longdesc><shortdesc lang="en">Arguments</shortdesc><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/><action name="meta-data" timeout="5s"/></actions></resource-agent>
END
;;
*) exit 3 ;;
esac
`;

/** Controls the power switch (test/lab/power.ts), like Systole's fence device. */
const fenceAgent = (switchDirectory: string): string => `#!/bin/sh
action=reboot port= folder=${switchDirectory}
while IFS='=' read -r key value; do case $key in action) action=$value ;; port|plug|nodename) port=$value ;; esac; done
wish() { echo "$1 $(uname -n)" >"$folder/$port.new"; mv "$folder/$port.new" "$folder/$port.wish"; }
off() { wish off; until [ "$(cat "$folder/$port.power")" = off ]; do sleep 0.05; done; }
case $action in
off) off ;;
reboot) off; wish on ;;
on) wish on ;;
list) for plug in "$folder"/*.power; do basename "$plug" .power; done ;;
metadata) cat <<'END'
<?xml version="1.0"?>
<resource-agent name="fence_bench" shortdesc="Power switch"><longdesc>Power switch of the benchmark</longdesc>
<parameters><parameter name="action"><content type="string" default="reboot"/></parameter><parameter name="port"><content type="string"/></parameter><parameter name="folder"><content type="string"/></parameter></parameters>
<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/><action name="monitor"/><action name="list"/><action name="metadata"/></actions></resource-agent>
END
;;
esac
exit 0
`;

/** Overlays the agents on the system directories, and writes each machine's files. */
export function preparePacemaker(
  directory: string,
  switchDirectory: string,
  machines: readonly { directory: string }[],
): void {
  layOver(directory, "/usr/sbin", { fence_bench: fenceAgent(switchDirectory) });
  layOver(directory, AGENTS_FOLDER, { "bench/process": AGENT });
  const key = Buffer.alloc(KEY_BYTES, directory);
  for (const machine of machines) {
    const make = (path: string): string => {
      mkdirSync(join(machine.directory, path), { recursive: true, mode: 0o755 });
      return join(machine.directory, path);
    };
    const own = ["cib", "pengine", "cores", "blackbox"].map((name) => make(`var/lib/pacemaker/${name}`));
    execFileSync("chown", [`${USER}:${GROUP}`, make("var/log/pacemaker"), make("var/lib/pacemaker"), ...own]);
    for (const path of ["var/log/corosync", "var/lib/corosync", "etc/corosync"]) make(path);
    writeFileSync(join(machine.directory, "etc/corosync/corosync.conf"), corosyncConfiguration(machines.length));
    writeFileSync(join(machine.directory, "etc/corosync/authkey"), key, { mode: 0o400 });
  }
}

/** Counts lost members and failed monitors in a machine's logs. */
export function pacemakerLosses(directory: string): { readonly membersLost: number; readonly monitorsFailed: number } {
  const count = (path: string, pattern: RegExp): number =>
    readFileSync(join(directory, path), "latin1").match(pattern)?.length ?? 0;
  return {
    membersLost: count(COROSYNC_LOG, /\[TOTEM \].*Members.* left: /g),
    monitorsFailed: count(PACEMAKER_LOG, /Result of monitor operation for \S+ on \S+: (?!ok|not running)/gi),
  };
}

function layOver(directory: string, place: string, files: Readonly<Record<string, string>>): void {
  const upper = join(directory, `over${place.replaceAll("/", "-")}`);
  for (const [name, text] of Object.entries(files)) {
    const path = join(upper, name);
    mkdirSync(join(path, ".."), { recursive: true });
    writeFileSync(path, text);
    chmodSync(path, 0o755);
  }
  mkdirSync(`${upper}-work`);
  const options = `lowerdir=${place},upperdir=${upper},workdir=${upper}-work`;
  execFileSync("mount", ["-t", "overlay", "-o", options, "overlay", place]);
}

function corosyncConfiguration(nodes: number): string {
  const node = (id: number): string => {
    const addresses = LINKS.map((network, link) => `ring${link}_addr: ${network}${id}`).join("\n");
    return `node {\nname: n${id}\nnodeid: ${id}\n${addresses}\n}`;
  };
  const list = Array.from({ length: nodes }, (_, at) => node(at + 1)).join("\n");
  return `totem {\nversion: 2\ncluster_name: bench\ntransport: knet\ncrypto_cipher: aes256\ncrypto_hash: sha256\n}
quorum {\nprovider: corosync_votequorum\n}
logging {\nto_syslog: no\nto_stderr: no\nto_logfile: yes\nlogfile: /var/log/corosync/corosync.log\ntimestamp: hires\n}
nodelist {\n${list}\n}\n`;
}
