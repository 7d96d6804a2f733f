// The options by which an operator decides what a migration cannot derive. `migrate` and `migrate check` share them.

import { type Command, Option } from "commander";
import type { GivenAddresses } from "../../../migration/import/members.ts";
import { collect } from "../../pairs.ts";
import type { ClusterFlags } from "../cluster/setup-flags.ts";
import { addAddresses } from "../import/command.ts";

export interface ChoiceFlags extends ClusterFlags {
  readonly unfenced?: true;
  readonly stateless?: readonly string[];
  readonly force?: true;
  readonly watchdog?: string;
  readonly transport?: "udp" | "corosync";
  readonly node?: string;
  readonly address?: GivenAddresses;
  readonly set?: readonly string[];
}

export function choiceOptions(command: Command): Command {
  const transport = new Option("--transport <name>", "with corosync, Corosync keeps running as the backend");
  return command
    .option("--two-node", "two-node mode: a node keeps quorum after it has fenced the other")
    .option("--arbiter <url>", "the URL of the arbiter that breaks a tie; it replaces a quorum device")
    .option("--arbiter-token-file <file>", "the file with the arbiter's token")
    .option("--arbiter-fingerprint <sha256>", "the fingerprint of the arbiter's certificate")
    .option("--watchdog <device>", "enable fencing by this watchdog, such as /dev/watchdog")
    .option("--unfenced", "fail over without fencing; in a partition, services run twice")
    .option("--stateless <resource,...>", "declare that these resources may run twice; repeatable", collect)
    .option("--force", "with --unfenced: also allow resources that are not declared stateless")
    .addOption(transport.choices(["udp", "corosync"]))
    .option("--detection-timeout <duration>", "the failure detection timeout; Corosync's by default")
    .option("--node <name>", "which of the nodes this machine is; by default, Pacemaker is asked")
    .option("--address <node=ip,...>", "a node's addresses, if corosync.conf lacks them; repeatable", addAddresses)
    .option("--set <key=value>", "a key of the node's configuration file, such as persistTimeoutMs=10000", collect);
}
