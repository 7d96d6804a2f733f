// Defines `systole resource`.

import type { Command } from "commander";
import type { MoveOptions } from "../../../client/resources/move.ts";
import { given } from "../../../kernel/objects.ts";
import { withOperationChanges, withOperations } from "../../operation-flags.ts";
import { commandGroup, nodeVerb, planVerb, readVerb, waitVerb, withIdleWait, withIfMissing } from "../../options.ts";
import { collect } from "../../pairs.ts";
import { type SelectionFlags, selectionOf, withSelectionFlags } from "../../selection.ts";

const handlers = () => import("./handlers.ts");
const edit = () => import("./edit.ts");
const control = () => import("../../../client/resources/control.ts");
const update = () => import("../../../client/resources/update.ts");
const move = () => import("../../../client/resources/move.ts");

/** With --json, the result of waiting for a move is the member `there`. */
const MOVE_VIEW = { settledKey: "there" };

function moveOptions(
  { promoted, lifetime, acceptLoss }: MoveOptions,
  to: string | undefined,
  from: string | undefined,
) {
  return given({ to, from, promoted, lifetime, acceptLoss });
}

/** Every change takes --accept-loss, but hides it. */
function showAcceptLoss({ options }: Command): void {
  for (const option of options.filter(({ long }) => long === "--accept-loss"))
    option.hideHelp(false).description = "also to a node that lacks its local data, which is left behind";
}

const withActionFlags = (command: Command): Command =>
  command
    .option("--node <node>", "the node of the instance; needed for a clone, and for a resource that is stopped")
    .option("--timeout <duration>", "how long the action may take", "2min")
    .option("--yes", "do not ask for confirmation");

export const resourceCommand = commandGroup("resource", "add, change, start, stop, move and explain resources", [
  readVerb("list", "show all resources and where they run", ["systole resource list"]).runs(handlers, "listResources"),
  readVerb("show", "show the configuration, operations, constraints, state and failures of a resource", [
    "systole resource show web",
  ])
    .argument("[resource]", "its id; without it, all are shown")
    .runs(() => import("./show.ts"), "showResources", "resources"),
  readVerb("logs", "show the output of a service and its agent's log, from all nodes; for administrators", [
    "systole resource logs web",
    "systole resource logs web --node node2 --lines 20",
    "systole resource logs web -f",
  ])
    .argument("<resource>", "its id, or that of its group or clone")
    .option("--node <node>", "only the output on this node")
    .option("-n, --lines <number>", "show this many of the last lines from each node", "100")
    .option("-f, --follow", "follow new lines, until Ctrl-C")
    .runs(() => import("./logs.ts"), "showLogs"),
  planVerb("create", "add a resource, and start it", [
    "systole resource create web nginx --param configuration=/etc/nginx/site.conf --monitor 10s",
    "systole resource create shop process --param program=/usr/bin/shop --param user=shop --group site",
    "systole resource create mail systemd:postfix --on n1,n2",
    "systole resource create app dummy --op start timeout=2min --op monitor interval=30s on-fail=stop",
  ])
    .harmless()
    .configure(withOperations)
    .argument("<resource>", "an id of your choice")
    .argument("<agent>", "its agent: nginx, ocf:heartbeat:IPaddr2, systemd:postfix, lsb:NAME")
    .option("--param <name=value>", "a parameter of the agent; repeatable", collect)
    .option("--meta <name=value>", "a meta attribute; repeatable", collect)
    .option("--monitor <interval>", "monitor interval; default 10s")
    .option("--no-monitor", "do not monitor it: failures go unnoticed")
    .option("--group <group>", "put it at the end of this group, which is created if necessary")
    .option("--before <member>", "with --group: before this member")
    .option("--after <member>", "with --group: after this member")
    .option("--clone", "run it on every node")
    .option("--promotable", "run it on every node, and promote one instance")
    .option("--on <node,...>", "run it only on these nodes; it prefers the first, and fails back to it")
    .option("--disabled", "do not start it yet")
    .option("--force", "create it even if the agent is missing or rejects a parameter")
    .option("--no-wait", "do not wait until it runs")
    .configure(withIfMissing)
    .runs(edit, "createResource"),
  withSelectionFlags(
    planVerb("delete", "stop resources, and delete them from the configuration", [
      "systole resource delete web",
      "systole resource delete --tag shop --plan",
    ]),
  )
    .option("--force", "delete it even if other resources depend on it")
    .option("--no-wait", "delete it at once; the cluster stops it afterwards")
    .runs(edit, "deleteResources"),
  withSelectionFlags(
    planVerb("start", "start resources", [
      "systole resource start web",
      "systole resource start --tag shop --wait",
    ]).harmless(),
  )
    .option("--wait", "wait until they run")
    .changes(control, "startResources", (flags: SelectionFlags, ids) => [selectionOf(ids, flags)]),
  withSelectionFlags(
    planVerb("stop", "stop resources and keep them stopped", [
      "systole resource stop web",
      "systole resource stop --type nginx --wait",
    ]),
  )
    .option("--wait", "wait until they are stopped")
    .changes(control, "stopResources", (flags: SelectionFlags, ids) => [selectionOf(ids, flags)]),
  waitVerb("update", "change parameters, operations or settings of a resource", [
    "systole resource update web --param configuration=/etc/nginx/new.conf",
    "systole resource update web --monitor 5s --meta migration-threshold=3",
    "systole resource update web --meta is-managed=",
    "systole resource update web --op stop timeout=5min",
    "systole resource update web --remove-op monitor interval=5min",
  ])
    .configure(withOperationChanges)
    .argument("<resource>", "its id")
    .option("--param <name=value>", "a parameter; without a value it is deleted; repeatable", collect)
    .option("--meta <name=value>", "a meta attribute; without a value it is deleted; repeatable", collect)
    .option("--monitor <interval>", "monitor interval")
    .option("--no-monitor", "do not monitor it: failures go unnoticed")
    .option("--force", "accept unknown names and unsafe settings")
    .runs(edit, "updateResource"),
  planVerb("rename", "change the id of a resource and all references to it; a service restarts, a group does not", [
    "systole resource rename web shop-web --plan",
    "systole resource rename site shop",
  ])
    .argument("<resource>", "its id")
    .argument("<new-id>", "an id of your choice")
    .option("--no-wait", "do not wait until it runs again")
    .changes(() => import("../../../client/resources/rename.ts"), "renameResource"),
  withSelectionFlags(
    planVerb("restart", "stop and start resources where they run, with all that depends on them", [
      "systole resource restart web",
      "systole resource restart --type nginx",
      "systole resource restart db --node n2",
      "systole resource restart db --rolling",
    ]),
    "only what runs on this node; of a clone, only that instance",
  )
    .option("--rolling", "a clone, one instance at a time: the replicas first, the primary after a switchover")
    .option("--ignore-failed-reload", "restart although its last reload or restart check has failed")
    .option("--no-wait", "do not wait until it runs again")
    .runs(() => import("./restart.ts"), "restartResources"),
  nodeVerb("reload", "make a service reread its files wherever it runs, without a restart", [
    "systole resource reload web",
    "systole resource reload web --node n2",
  ])
    .argument("<resource>", "its id, or that of its group or clone")
    .option("--node <node>", "only what runs on this node")
    .option("--timeout <duration>", "how long each reload may take", "2min")
    .runs(() => import("./action.ts"), "reloadResource"),
  withSelectionFlags(
    waitVerb("unmanage", "stop managing resources: the cluster neither starts nor stops them", [
      "systole resource unmanage web",
    ]),
  ).changes(control, "setManaged", (flags: SelectionFlags, ids) => [selectionOf(ids, flags), false]),
  withSelectionFlags(
    waitVerb("manage", "let the cluster manage resources again", ["systole resource manage web"]),
  ).changes(control, "setManaged", (flags: SelectionFlags, ids) => [selectionOf(ids, flags), true]),
  waitVerb("group", "put resources into a group: they run on one node, and start in this order", [
    "systole resource group site disk address web",
    "systole resource group site mail --after address",
  ])
    .argument("<group>", "its id; it is created if necessary")
    .argument("<resource...>", "the resources to add")
    .option("--before <member>", "before this member; without it, at the end")
    .option("--after <member>", "after this member")
    .configure(withIfMissing)
    .runs(edit, "groupResources"),
  waitVerb("ungroup", "take a resource out of its group, or dissolve a group", ["systole resource ungroup mail"])
    .argument("<resource>", "a member, or the group")
    .changes(update, "ungroupResource"),
  waitVerb("clone", "run a resource on every node", ["systole resource clone web"])
    .argument("<resource>", "its id")
    .changes(update, "cloneResource", (_, id) => [id, { promotable: false }]),
  waitVerb("promotable", "run a resource on every node, and promote one instance", [
    "systole resource promotable database",
  ])
    .argument("<resource>", "its id")
    .changes(update, "cloneResource", (_, id) => [id, { promotable: true }]),
  waitVerb("unclone", "run a cloned resource on one node only", ["systole resource unclone web"])
    .argument("<resource>", "its id, or that of the clone")
    .changes(update, "uncloneResource", (_, id) => [id], { lines: ({ summary }) => [summary] }),
  planVerb("move", "move a resource to a node, or away from where it is", [
    "systole resource move web node2",
    "systole resource move web --lifetime PT1H",
  ])
    .argument("<resource>", "its id")
    .argument("[node]", "the target node; by default any but the current one")
    .option("--from <node>", "the node to leave, if it runs on several")
    .option("--promoted", "of a promotable clone: move its promoted instance")
    .option("--lifetime <duration>", "the lifetime of the move, such as 30min or PT1H")
    .option("--no-wait", "do not wait until the resource has moved")
    .configure(showAcceptLoss)
    .changes(move, "moveResource", (flags: MoveOptions, id, to) => [id, moveOptions(flags, to, flags.from)], MOVE_VIEW),
  planVerb("ban", "ban a resource from a node: the same as move --from", ["systole resource ban web node2"])
    .argument("<resource>", "its id")
    .argument("[node]", "the node to ban it from; by default the current one")
    .option("--promoted", "of a promotable clone: only keep it from being promoted there")
    .option("--lifetime <duration>", "the lifetime of the ban, such as 30min or PT1H")
    .option("--no-wait", "do not wait until the resource has left")
    .changes(
      move,
      "moveResource",
      (flags: MoveOptions, id, from) => [id, moveOptions(flags, undefined, from)],
      MOVE_VIEW,
    ),
  waitVerb("clear", "clear the moves and bans of a resource", ["systole resource clear web"])
    .argument("<resource>", "its id")
    .option("--node <node>", "only those for this node")
    .changes(move, "clearResource", ({ node }: SelectionFlags, id) => [id, node]),
  withSelectionFlags(
    nodeVerb("cleanup", "clear failures, probe again and wait up to 10 s for that; by default all resources", [
      "systole resource cleanup web",
      "systole resource cleanup --node node2",
    ]),
    "only on this node",
  )
    .configure(withIdleWait)
    .runs(handlers, "cleanupResources"),
  nodeVerb("release", "forget that a resource was started, without stopping it; it can then run twice", [
    "systole resource release old-web",
  ])
    .argument("<resource>", "its id; usually that of a deleted resource")
    .option("--node <node>", "only on this node")
    .configure(withIdleWait)
    .runs(handlers, "releaseResource"),
  planVerb(
    "debug-start",
    "clear the failures of a stopped resource, have the cluster start it, and show what its agent does",
    ["systole resource debug-start web"],
  )
    .argument("<resource>", "its id; it must be stopped on all nodes")
    .runs(() => import("./debug.ts"), "debugStart"),
  nodeVerb("action", "run an action that the agent of a resource offers, or list them", [
    "systole resource action database",
    "systole resource action database reinit --node node2",
  ])
    .configure(withActionFlags)
    .argument("<resource>", "its id, or that of its clone")
    .argument("[action]", "its name; without it, the actions are listed")
    .runs(() => import("./action.ts"), "runAction"),
  nodeVerb("reinit", 'copy a replica again from the primary: the action "reinit" of its agent', [
    "systole resource reinit database --node node2",
  ])
    .configure(withActionFlags)
    .argument("<resource>", "its id, or that of its clone")
    .runs(() => import("./action.ts"), "runAction", "reinit"),
  readVerb("why", "explain why a resource runs where it does, or does not run", ["systole resource why web"])
    .argument("<resource>", "its id")
    .runs(() => import("../../explain/explain.ts"), "explainResource"),
]);
