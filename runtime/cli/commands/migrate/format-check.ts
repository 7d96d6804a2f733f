// Renders the report of `systole migrate check`.

import { someNames } from "../../../advice/forecast/wording.ts";
import type { CheckReport, LossReport, PlanComparison } from "../../../migration/pacemaker/check/check.ts";
import type { FailoverMode, MigrationNote } from "../../../migration/pacemaker/types.ts";
import { type RenderOptions, type Tone, wrap } from "../../render/text.ts";

const PLAIN: RenderOptions = { width: 120, colour: false, unicode: false };

const MODES: Readonly<Record<FailoverMode, string>> = {
  "fence-device": "after a fence by its fence devices",
  watchdog: "after a reset by the watchdog",
  "watchdog-disk": "after a reset by the watchdog, through the shared disk",
  unfenced: "in the unfenced mode",
  majority: "without fencing, as long as a majority remains",
  none: "by no method",
};

function comparisonLines({ actions, differences }: PlanComparison): string[] {
  const plan = `Systole plans: ${actions.length === 0 ? "no change" : actions.join(", ")}.`;
  if (differences === undefined) return [plan];
  return [
    plan,
    ...(differences.length === 0 ? ["Pacemaker plans the same."] : differences.map(({ text }) => `${text}.`)),
  ];
}

function lossLines(loss: LossReport): string[] {
  if (!loss.canFailOver)
    return [`Nothing fails over. ${loss.text}`, ...(loss.differences ?? []).map(({ text }) => `${text}.`)];
  const down = loss.down.length === 0 ? [] : [`Not running or not promoted afterwards: ${someNames(loss.down)}.`];
  return [loss.text, ...comparisonLines(loss), ...down];
}

function outlook({ mode, losses }: CheckReport): string {
  if (losses.length === 0) return "It has no other node to fail over to.";
  const critical = losses.filter(({ canFailOver, down }) => !canFailOver || down.length > 0).map(({ node }) => node);
  if (critical.length === 0) return `It will fail over ${MODES[mode]}.`;
  return `Not every service survives the loss of ${critical.join(" or ")}: see above.`;
}

export function formatCheck(report: CheckReport, screen: RenderOptions = PLAIN): string {
  const section = (heading: string, items: readonly string[], tone: Tone = "bold"): string[] => {
    const bullets = items.flatMap((item) =>
      wrap(item, "    ", screen).map((text, at) => (at === 0 ? text.replace("    ", "  - ") : text)),
    );
    return items.length === 0 ? [] : [...wrap(heading, "", screen, tone), ...bullets, ""];
  };
  const texts = (wanted: MigrationNote["severity"]): string[] =>
    report.findings.filter(({ severity }) => severity === wanted).map(({ text }) => text);

  const others = report.nodes.filter((node) => node !== report.node);
  const scope = `corosync.conf, the settings of sbd, secrets, agents and alert programs were read only on ${report.node}. Run this check on ${someNames(others)} too.`;
  const verdict = report.canMigrate
    ? `The cluster can be migrated. ${outlook(report)} Nothing was changed.`
    : "The cluster cannot be migrated yet. Nothing was changed.";

  const lines = [
    ...section("What is carried over, and other notes", texts("note")),
    ...section("What will differ", texts("difference")),
    ...section("Current state", comparisonLines(report.now)),
    ...report.losses.flatMap((loss) => section(`If ${loss.node} is lost`, lossLines(loss))),
    ...section("What blocks the migration", texts("blocking"), "bad"),
    ...(others.length === 0 ? [] : wrap(scope, "", screen)),
    ...wrap(verdict, "", screen, report.canMigrate ? "good" : "bad"),
  ];
  return `${lines.join("\n")}\n`;
}
