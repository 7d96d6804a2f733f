// For --wait behind a change that may concern any resource: waits until the cluster has done all that follows from it.

import type { ApiClient } from "../../api/client.ts";
import { EXIT } from "../../host/errors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { failedReloads } from "../../model/failed-reload.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { byPrimitive } from "../../services/scheduler/explain/goal.ts";
import type { Schedule } from "../../services/scheduler/result.ts";
import { whyLines } from "../explain/explain.ts";
import { CliFailure } from "../failure.ts";
import type { CliIo } from "../io.ts";
import type { SessionOptions } from "../session.ts";
import { scheduleNow } from "./cib-plan.ts";
import { awaitDone, type Look, MOVING, NOT_REACHED } from "./wait.ts";
import { isRunning, Outcome } from "./wait-outcome.ts";

const WORK = [...MOVING, "reload", "reload-agent"];

/**
 * Waits until nothing starts, stops or moves any more. `changed` is the CIB as the change has left it.
 * @throws CliFailure when something that was to start does not run, something that was to stop cannot, or a reload has failed
 */
export function awaitRest(io: CliIo, options: SessionOptions, client: ApiClient, changed: Element): Promise<string> {
  const outcome = new Outcome(changed);
  const { plan } = outcome;
  const [starting, stopping] = [plannedTo(plan, ["start", "migrate_from"]), plannedTo(plan, ["stop"])];
  const failed = ({ found }: Look): ReadonlySet<string> =>
    new Set([
      ...starting.filter((id) => found.get(id)?.some(isRunning) === false),
      ...stopping.filter((id) => found.get(id)?.some(({ blocked }) => blocked)),
    ]);
  const earlier = new Set(failedReloads(changed).map(({ transitionKey }) => transitionKey));
  const reloadErrors = ({ cib }: Look): readonly string[] =>
    failedReloads(cib)
      .filter(({ transitionKey }) => !earlier.has(transitionKey))
      .map(({ resource, node, reason }) => `Reload of ${resource} failed on ${node}, and it keeps running: ${reason}`);
  return awaitDone(io, options, client, outcome, {
    resources: [...resourcePlaces(changed).keys()],
    done: (look) => (isAtWork(look) || failed(look).size > 0 || reloadErrors(look).length > 0 ? undefined : "Done."),
    isPlanned: isAtWork,
    held(look) {
      const reasons = [
        ...reloadErrors(look),
        ...[...failed(look)].flatMap((id) => whyLines(look.cib, look.status, id)),
      ];
      return new CliFailure("held", EXIT.failed, NOT_REACHED, reasons);
    },
    unfinished: {
      code: "still-working",
      text: `The change is made, and the cluster is still at work. This command has stopped waiting. "systole status" shows how it is.`,
    },
  });
}

/** The primitives for which a plan has one of these operations. */
function plannedTo(plan: Schedule, operations: readonly string[]): string[] {
  return [...byPrimitive(plan)].flatMap(([id, { actions }]) =>
    actions.some(({ operation }) => operations.includes(operation)) ? [id] : [],
  );
}

/** Who may change something sees the secrets, so a restart for a new password counts, too. */
function isAtWork({ status, cib }: Look): boolean {
  return status.resources.some(isPending) || plannedTo(scheduleNow(cib), WORK).length > 0;
}

/** Also of what the configuration has no more. */
function isPending({ activities, members }: ResourceStatus): boolean {
  return activities.some(({ pending }) => pending !== undefined) || members.some(isPending);
}
