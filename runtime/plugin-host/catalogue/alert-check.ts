// Finds the alerts of a configuration that ask for more than their sink, or a node of the previous release, can do.

import { childNamed, childrenNamed } from "../../kernel/cib/element.ts";
import { type AlertSelection, filtersEvents, selectionProblem, wantsNotices } from "../../model/alert-selection.ts";
import { assignmentsOf, effectiveValues } from "../../model/cib/attribute-sets.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { FAILURES_ONLY, HEARTBEAT, OUTAGE_ENDS, PROBLEMS } from "../../model/edits/alert-kinds.ts";
import { KINDS } from "../../model/plugin-kinds.ts";
import type { Found } from "../../model/validate/structure.ts";
import { isTrue } from "../../model/values/text.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { SinkAbilities } from "../../services/calls.ts";
import type { Manifest } from "./manifest.ts";
import type { SafetyCheck } from "./safety-check.ts";
import { abilitiesOf, takesNoEvents, takesNoNotices } from "./sink-abilities.ts";

const PROGRAM: SinkAbilities = { events: true, notices: false, reminders: false };

/** The parameters of bundled sinks that a node below `FEATURES.pagerSinks` rejects, by path. */
const NEW_PARAMETERS = new Map([
  ["systole:webhook", ["body", "secret"]],
  ["systole:syslog", ["cert", "key"]],
]);

function abilityProblem(path: string, selection: AlertSelection, { events, notices }: SinkAbilities) {
  if (!notices && wantsNotices(selection)) return takesNoNotices(path);
  return !events && filtersEvents(selection) ? takesNoEvents(path) : undefined;
}

/** Checks each recipient, whose settings override those of its alert. `manifest`: that of its plugin, if installed. */
export function checkSelections({ element, place }: Found, manifest: Manifest | undefined, check: SafetyCheck): void {
  const { path = "" } = element.attributes;
  const isProgram = KINDS.alert.usedBy(element) === undefined;
  const abilities = isProgram ? PROGRAM : manifest && abilitiesOf(manifest);
  const hasKinds = (childNamed(element, "select")?.children.length ?? 0) > 0;
  const { input } = configurationAt(check.cib, momentNow());
  const recipients = childrenNamed(element, "recipient");

  const conflicts = new Set<string | undefined>();
  const novelties = new Set<string | undefined>();
  for (const recipient of recipients.length === 0 ? [undefined] : recipients) {
    const meta = effectiveValues(assignmentsOf([recipient, element], "meta_attributes", input));
    const selection = {
      hasKinds,
      failuresOnly: isTrue(meta.get(FAILURES_ONLY)),
      outageEnds: isTrue(meta.get(OUTAGE_ENDS)),
      problems: isTrue(meta.get(PROBLEMS)),
      heartbeat: meta.get(HEARTBEAT),
    };
    conflicts.add(selectionProblem(selection) ?? (abilities && abilityProblem(path, selection, abilities)));

    const parameters = effectiveValues(assignmentsOf([recipient, element], "instance_attributes", input));
    const parameter = NEW_PARAMETERS.get(path)?.find((name) => parameters.has(name));
    const getsNotices = wantsNotices(selection) || abilities?.events === false;
    novelties.add(getsNotices ? "sends neither problems nor heartbeats" : parameter && `has no parameter ${parameter}`);
  }

  for (const text of conflicts) if (text !== undefined) check.problems.add("error", "invalid-option", place, text);
  for (const clause of check.hasOlderNodes ? novelties : []) {
    const text = `A node may still run 0.4.0, which ${clause}. Upgrade all nodes first.`;
    if (clause !== undefined) check.problems.add("error", "node-too-old", place, text);
  }
}
