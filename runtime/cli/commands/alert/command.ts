// Defines `systole alert`: notifications about cluster events.

import { Option } from "commander";
import { ALERT_KINDS } from "../../../model/edits/alert-kinds.ts";
import { commandGroup, nodeVerb, previewVerb, readVerb, WAIT_HELP, withIfMissing } from "../../options.ts";
import { collect } from "../../pairs.ts";

const handlers = () => import("./handlers.ts");

export const alertCommand = commandGroup("alert", "manage alerts: notifications about cluster events", [
  readVerb("list", "show the alerts and their recipients", ["systole alert list"]).runs(handlers, "listAlerts"),
  previewVerb("add", "add an alert", [
    "systole alert add ops systole:webhook --to https://hooks.example.net/systole --about nodes fencing",
    "systole alert add pager systole:webhook --to https://hooks.example.net/pager --problems",
    "systole alert add central systole:alertmanager --to https://alerts.example.net:9093 --heartbeat 1min",
    "systole alert add file /var/lib/pacemaker/alert_file.sh --to /var/log/cluster-alerts",
  ])
    .argument("<alert>", "an id of your choice")
    .argument("<path>", "the alert agent: systole:alertmanager, systole:webhook, systole:syslog, or a program")
    .option("--to <recipient>", "an address or a file; repeatable", collect)
    .addOption(
      new Option("--about <what...>", "only this kind of event; by default all but attributes").choices(ALERT_KINDS),
    )
    .option("--failures-only", "only failed operations, lost nodes, fences, lost quorum and services that are down")
    .option("--outage-ends", "with --failures-only: also when an outage, a degradation, a stray copy or a risk ends")
    .option("--problems", "instead of events: each problem when it begins, and when it ends")
    .option("--heartbeat <duration>", "also a sign of life at this interval, while the cluster has quorum")
    .option("--param <name=value>", "a parameter; repeatable", collect)
    .option("--force", "create it even if the plugin is missing or rejects a parameter")
    .configure(withIfMissing)
    .option("--wait", WAIT_HELP)
    .runs(handlers, "createAlert"),
  previewVerb("remove", "remove an alert", ["systole alert remove ops"])
    .argument("<alert>", "its id")
    .option("--wait", WAIT_HELP)
    .changes(() => import("../../../client/alerts.ts"), "deleteAlert"),
  nodeVerb("test", "send a test to all recipients of an alert, from this node", ["systole alert test ops"])
    .argument("<alert>", "its id")
    .runs(handlers, "sendTest"),
]);
