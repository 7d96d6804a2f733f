// Defines `systole alert`: notifications about cluster events.

import { type Command, Option } from "commander";
import { ALERT_KINDS } from "../../../model/edits/alert-kinds.ts";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, previewVerb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";
import type { AlertFlags } from "./handlers.ts";

export function alertCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return commandGroup("alert", "manage alerts: notifications about cluster events", [
    nodeVerb("list", "show the alerts and their recipients", ["systole alert list"]).action(
      async (options: SessionOptions) => (await handlers()).listAlerts(io, options),
    ),
    previewVerb("add", "add an alert", [
      "systole alert add ops systole:webhook --to https://hooks.example.net/systole --about nodes fencing",
      "systole alert add pager systole:webhook --to https://hooks.example.net/pager --failures-only",
      "systole alert add file /var/lib/pacemaker/alert_file.sh --to /var/log/cluster-alerts",
    ])
      .argument("<alert>", "an id of your choice")
      .argument("<path>", "the alert agent: systole:webhook, systole:syslog, or a program")
      .option("--to <recipient>", "an address or a file; repeatable", collect)
      .addOption(
        new Option("--about <what...>", "only this kind of event; by default all but attributes").choices(ALERT_KINDS),
      )
      .option("--failures-only", "only failed operations, lost nodes, fences, lost quorum and services that are down")
      .option("--param <name=value>", "a parameter; repeatable", collect)
      .option("--force", "create it even if the plugin is missing or rejects a parameter")
      .action(async (id: string, path: string, options: AlertFlags) =>
        (await handlers()).createAlert(io, options, id, path),
      ),
    previewVerb("remove", "remove an alert", ["systole alert remove ops"])
      .argument("<alert>", "its id")
      .action(async (id: string, options: ChangeOptions) => (await handlers()).deleteAlert(io, options, id)),
    nodeVerb("test", "send a test to all recipients of an alert, from this node", ["systole alert test ops"])
      .argument("<alert>", "its id")
      .action(async (id: string, options: SessionOptions) => (await handlers()).sendTest(io, options, id)),
  ]);
}
