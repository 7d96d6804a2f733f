// Warns of the alert programs that a new configuration adds, and this node could not run.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { idOf } from "../model/cib/elements.ts";
import { configSection } from "../model/cib/sections.ts";
import { KINDS } from "../model/plugin-kinds.ts";
import { type Diagnostic, Diagnostics } from "../model/validate/diagnostic.ts";
import type { PluginHost } from "../plugin-host/contracts.ts";

/** For a few file calls and one short program. */
const TIMEOUT_MS = 5_000;
/** No more alerts are checked, because a node serves no more recipients than this. */
const MAX_ALERTS = 64;

/** The ids count down from here, so that they collide neither with queued deliveries nor with test alerts. */
let lastCallId = -1_000_000;

/**
 * Checks the programs of the alerts that `configuration` has and the CIB `running` lacks. The results are only
 * warnings: a program may be installed later, or on the other nodes. The status reports the alerts that are in use
 * already.
 */
export async function alertProgramProblems(
  plugins: Pick<PluginHost, "call">,
  configuration: Element,
  running: Element,
): Promise<Diagnostic[]> {
  const keyOf = (alert: Element) => `${idOf(alert)} ${alert.attributes["path"]}`;
  const known = new Set(childrenNamed(configSection(running, "alerts"), "alert").map(keyOf));
  const added = childrenNamed(childNamed(configuration, "alerts"), "alert").filter((alert) => !known.has(keyOf(alert)));

  const problems = new Diagnostics();
  for (const alert of added.slice(0, MAX_ALERTS)) {
    const { id = "", path = "" } = alert.attributes;
    // This alert names a plugin, not a program.
    if (KINDS.alert.usedBy(alert) !== undefined) continue;

    lastCallId -= 1;
    const sink = { id, path, parameters: {} };
    const result = await plugins.call("alert", { id: lastCallId, sink, timeoutMs: TIMEOUT_MS, verb: "check" });
    if (result.outcome === "done") continue;

    const place = { parent: { parent: undefined, name: "alerts", id: undefined }, name: "alert", id };
    problems.add("warning", "program-missing", place, `Alerts cannot be sent from this node: ${result.reason}`);
  }
  return problems.list();
}
