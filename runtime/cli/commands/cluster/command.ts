// Defines the `systole cluster` commands.

import type { Command } from "commander";
import type { UnfencedOptions } from "../../../client/cluster/unfenced.ts";
import { DEFAULT_DIRECTORY } from "../../../os/paths.ts";
import {
  commandGroup,
  localVerb,
  nodeVerb,
  planVerb,
  previewVerb,
  verb,
  WAIT_HELP,
  withIdleWait,
  withIfMissing,
} from "../../options.ts";
import { collect } from "../../pairs.ts";

const setup = () => import("./setup.ts");
const handlers = () => import("./handlers.ts");

const DEFAULT_TOKEN_LIFETIME = "1h";

function machineOptions(command: Command): Command {
  return command
    .option("--node <name>", "the name of this machine in the cluster; by default its host name")
    .option("--address <address>", "an address of this machine, one for each network between the nodes", collect)
    .option("--dir <directory>", "where to write the files", DEFAULT_DIRECTORY)
    .option("--set <key=value>", "a key of the node's configuration file, such as persistTimeoutMs=10000", collect)
    .option("--no-start", "only write the files");
}

export const clusterCommand = commandGroup("cluster", "create, join, stop, start and destroy a cluster", [
  verb("init", "create a new cluster on this machine, and print the command to join it", [
    "systole cluster init shop",
    "systole cluster init shop --address 192.0.2.1 --address 198.51.100.1",
    "systole cluster init shop --two-node --detection-timeout 3s",
  ])
    .argument("<cluster>", "a name for the cluster")
    .option("--two-node", "two-node mode: a node keeps quorum after it has fenced the other")
    .option("--arbiter <url>", "the URL of the arbiter that breaks a tie; instead of --two-node")
    .option("--unfenced", "fail over without fencing, as keepalived does; only for stateless services")
    .option("--arbiter-token-file <file>", "the file with the arbiter's token")
    .option("--arbiter-fingerprint <sha256>", "the fingerprint of the arbiter's certificate")
    .option(
      "--detection-timeout <duration>",
      "the time without a heartbeat after which a node counts as failed; 1s by default",
    )
    .configure(machineOptions)
    .configure(withIfMissing)
    .runs(setup, "runInit"),
  verb("join", "add this machine to a cluster: it gets the key and the configuration, and starts", [
    "systole cluster join TOKEN",
    "systole cluster join --token-file token.txt",
  ])
    .argument("[token]", `the token from "systole cluster init" or "systole cluster invite"; "-" reads it from stdin`)
    .option("--token-file <file>", "read the token from this file, so that it does not appear in the process list")
    .configure(machineOptions)
    .configure(withIfMissing)
    .runs(setup, "runJoin"),
  nodeVerb("invite", "create a token with which more machines can join", ["systole cluster invite --for 10min"])
    .option("--for <duration>", "how long the token is valid", DEFAULT_TOKEN_LIFETIME)
    .runs(setup, "runInvite"),
  localVerb("wait", "wait until the node is up, the cluster has quorum and its members, and nothing is pending", [
    "systole cluster wait --nodes 3 --timeout 10s",
  ])
    .harmless()
    .option("--nodes <count>", "how many members must be online; by default all that have joined")
    .option("--timeout <duration>", "how long to wait", "5min")
    .runs(handlers, "runWait"),
  previewVerb("stop", "stop all services in their order, then all nodes; no service moves", [
    "systole cluster stop",
    "systole cluster stop --keep-nodes",
  ])
    .option("--keep-nodes", "stop only the services; the nodes keep running")
    .option("--start-again", "start the services when all nodes are back, or after five minutes with quorum")
    .option("--force", "stop even if unmanaged services keep running")
    .runs(handlers, "runStop"),
  planVerb("start", "start all services where they were before the cluster was stopped", [
    "systole cluster start",
    "systole cluster start --without n3",
  ])
    .harmless()
    .option("--without <node,...>", "do not wait for these nodes: their services start elsewhere")
    .option("--no-wait", "do not wait until all services run")
    .runs(handlers, "runStart"),
  verb("destroy", "take this machine out of a stopped cluster, or after its removal; deletes nothing", [
    "systole cluster destroy --plan",
    "systole cluster destroy",
  ])
    .option("--dir <directory>", "where the node's files are", DEFAULT_DIRECTORY)
    .option("--keep-services", "go ahead although the node has left services running")
    .option("--plan", "only show what would change")
    .option("--yes", "do not ask for confirmation")
    .runs(() => import("./destroy.ts"), "runDestroy"),
  nodeVerb("quorum", "show or change how a tie between two halves is decided; services keep running", [
    "systole cluster quorum",
    "systole cluster quorum fence --plan",
  ])
    .argument("[mode]", "majority, fence, arbiter, lowest-id or unfenced")
    .option("--plan", "only check the change, and show which losses the cluster would survive")
    .option("--arbiter <url>", "the URL of the arbiter; by default that in this node's file")
    .option("--arbiter-token-file <file>", "the file with the arbiter's token")
    .option("--arbiter-fingerprint <sha256>", "the fingerprint of the arbiter's certificate")
    .option("--force", "allow stateful resources in the unfenced mode; a partition can destroy their data")
    .configure(withIdleWait)
    .runs(() => import("./quorum.ts"), "runQuorum"),
  previewVerb("unfenced", "fail over without fencing, as keepalived does; only for stateless services", [
    "systole cluster unfenced on --plan",
  ])
    .choice("<state>", "", ["on", "off"])
    .option("--force", "allow stateful resources, now and later; a partition can destroy their data")
    .option("--wait", WAIT_HELP)
    .changes(
      () => import("../../../client/cluster/unfenced.ts"),
      "setUnfenced",
      (flags: UnfencedOptions, state) => [state === "on", flags],
    ),
]);
