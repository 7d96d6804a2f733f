// Defines the `systole resource` commands that edit a resource: create, delete, update, group, clone and others.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { withOperationChanges, withOperations } from "../../operation-flags.ts";
import { planVerb, waitVerb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import { withSelectionFlags } from "../../selection.ts";
import type { ChangeOptions } from "../../session.ts";
import type { CreateFlags, DeleteFlags, GroupFlags, UpdateFlags } from "./edit.ts";
import type { ManyFlags } from "./handlers.ts";
import type { RestartFlags } from "./restart.ts";

const handlers = () => import("./edit.ts");
const control = () => import("./handlers.ts");

const ID = "its id";

export function lifecycleVerbs(io: CliIo): Command[] {
  return [
    withOperations(
      planVerb("create", "add a resource, and start it", [
        "systole resource create web nginx --param configuration=/etc/nginx/site.conf --monitor 10s",
        "systole resource create shop process --param program=/usr/bin/shop --group site",
        "systole resource create mail systemd:postfix --on n1,n2",
        "systole resource create app dummy --op start timeout=2min --op monitor interval=30s on-fail=stop",
      ]),
    )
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
      .action(async (id: string, agent: string, options: CreateFlags) =>
        (await handlers()).createResource(io, options, id, agent),
      ),
    withSelectionFlags(
      planVerb("delete", "stop resources, and delete them from the configuration", [
        "systole resource delete web",
        "systole resource delete --tag shop --plan",
      ]),
    )
      .option("--force", "delete it even if other resources depend on it")
      .option("--no-wait", "delete it at once; the cluster stops it afterwards")
      .action(async (ids: readonly string[], options: DeleteFlags) =>
        (await handlers()).deleteResources(io, options, ids),
      ),
  ];
}

export function editVerbs(io: CliIo): Command[] {
  return [
    withOperationChanges(
      waitVerb("update", "change parameters, operations or settings of a resource", [
        "systole resource update web --param configuration=/etc/nginx/new.conf",
        "systole resource update web --monitor 5s --meta migration-threshold=3",
        "systole resource update web --meta is-managed=",
        "systole resource update web --op stop timeout=5min",
        "systole resource update web --remove-op monitor interval=5min",
      ]),
    )
      .argument("<resource>", ID)
      .option("--param <name=value>", "a parameter; without a value it is deleted; repeatable", collect)
      .option("--meta <name=value>", "a meta attribute; without a value it is deleted; repeatable", collect)
      .option("--monitor <interval>", "monitor interval")
      .option("--no-monitor", "do not monitor it: failures go unnoticed")
      .option("--force", "accept unknown names")
      .action(async (id: string, options: UpdateFlags) => (await handlers()).updateResource(io, options, id)),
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
      .option("--ignore-failed-reload", "restart although its last reload has failed")
      .option("--no-wait", "do not wait until it runs again")
      .action(async (ids: readonly string[], options: RestartFlags) =>
        (await import("./restart.ts")).restartResources(io, options, ids),
      ),
    withSelectionFlags(
      planVerb("unmanage", "stop managing resources: the cluster neither starts nor stops them", [
        "systole resource unmanage web",
      ]),
    ).action(async (ids: readonly string[], options: ManyFlags) =>
      (await control()).manageResources(io, options, ids, false),
    ),
    withSelectionFlags(
      waitVerb("manage", "let the cluster manage resources again", ["systole resource manage web"]),
    ).action(async (ids: readonly string[], options: ManyFlags) =>
      (await control()).manageResources(io, options, ids, true),
    ),
    ...placeVerbs(io),
  ];
}

function placeVerbs(io: CliIo): Command[] {
  return [
    waitVerb("group", "put resources into a group: they run on one node, and start in this order", [
      "systole resource group site disk address web",
      "systole resource group site mail --after address",
    ])
      .argument("<group>", "its id; it is created if necessary")
      .argument("<resource...>", "the resources to add")
      .option("--before <member>", "before this member; without it, at the end")
      .option("--after <member>", "after this member")
      .action(async (group: string, ids: readonly string[], options: GroupFlags) =>
        (await handlers()).groupResources(io, options, group, ids),
      ),
    waitVerb("ungroup", "take a resource out of its group, or dissolve a group", ["systole resource ungroup mail"])
      .argument("<resource>", "a member, or the group")
      .action(async (id: string, options: ChangeOptions) => (await handlers()).ungroupResource(io, options, id)),
    waitVerb("clone", "run a resource on every node", ["systole resource clone web"])
      .argument("<resource>", ID)
      .action(async (id: string, options: ChangeOptions) => (await handlers()).cloneResource(io, options, id, false)),
    waitVerb("promotable", "run a resource on every node, and promote one instance", [
      "systole resource promotable database",
    ])
      .argument("<resource>", ID)
      .action(async (id: string, options: ChangeOptions) => (await handlers()).cloneResource(io, options, id, true)),
    planVerb("unclone", "run a cloned resource on one node only", ["systole resource unclone web"])
      .argument("<resource>", "its id, or that of the clone")
      .action(async (id: string, options: ChangeOptions) => (await handlers()).uncloneResource(io, options, id)),
  ];
}
