// `systole import`: converts configuration files of Corosync, Heartbeat and keepalived.

import { isIP } from "node:net";
import { InvalidArgumentError, Option } from "commander";
import { BACKENDS } from "../../../migration/import/backends.ts";
import type { GivenAddresses } from "../../../migration/import/members.ts";
import { verb } from "../../options.ts";

/** Parses `n1=192.0.2.1,198.51.100.1`. */
export function addAddresses(text: string, before: GivenAddresses = new Map()): GivenAddresses {
  const [, name = "", list = ""] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  const addresses = list.split(",").filter((address) => address !== "");
  if (addresses.length === 0 || addresses.some((address) => isIP(address) === 0))
    throw new InvalidArgumentError("Write a node and its IP addresses, such as n1=192.0.2.1");
  return new Map([...before, [name, addresses]]);
}

/** Parses `n2=keepalived-n2.conf`. */
function addPeer(text: string, before: ReadonlyMap<string, string> = new Map()): ReadonlyMap<string, string> {
  const [, name, file] = /^([^=]+)=(.+)$/.exec(text) ?? [];
  if (name === undefined || file === undefined)
    throw new InvalidArgumentError("Write a node and its file, such as n2=keepalived-n2.conf");
  return new Map([...before, [name, file]]);
}

export const importCommand = verb("import", "convert a Corosync, Heartbeat or keepalived configuration", [
  "systole import /etc/corosync/corosync.conf --out /etc/systole/node.json",
  "systole import /etc/corosync/corosync.conf --transport corosync --out /etc/systole/node.json",
  "systole import /etc/ha.d/ha.cf --out /etc/systole/node.json --address n2=192.0.2.2",
  "systole import /etc/ha.d/haresources --out cib.xml",
  "systole import /etc/keepalived/keepalived.conf --peer n2=keepalived-n2.conf --out cib.xml",
])
  .argument("<file>", "a corosync.conf, ha.cf, haresources or keepalived.conf; it is only read; - reads standard input")
  .option(
    "--out <file>",
    "where to write the result; without it, standard output, and the report goes to standard error",
  )
  .option("--node <name>", "which of the nodes this machine is; by default, the one with its host name")
  .option("--address <node=ip,...>", "a node's addresses, if the file lacks them; repeatable", addAddresses)
  .option("--peer <node=file>", "a copy of another node's keepalived.conf, for its priorities; repeatable", addPeer)
  .addOption(
    new Option(
      "--transport <name>",
      "the transport: udp, the default, or the stack of the file, which then keeps running (docs/topics/backends.md)",
    ).choices(BACKENDS),
  )
  .option("--force", "overwrite the output file")
  .runs(() => import("./handlers.ts"), "importFile");
