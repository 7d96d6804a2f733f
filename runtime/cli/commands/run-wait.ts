// After a command that starts or stops a resource: waits until it runs or is stopped, or says why it does not.

import type { ApiClient } from "../../api/client.ts";
import { EXIT } from "../../host/errors.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { findResource } from "../../model/edits/plan.ts";
import type { Activity } from "../../model/status/schema.ts";
import { primitiveIds } from "../../services/scheduler/explain/goal.ts";
import { whyLines } from "../explain/explain.ts";
import { CliFailure } from "../failure.ts";
import type { CliIo } from "../io.ts";
import type { SessionOptions } from "../session.ts";
import { isLeftOn, type LeftRunning } from "./left-running.ts";
import { awaitDone, isBusy, isChanging, type Look, whereText } from "./wait.ts";
import { type Activities, isRunning, Outcome } from "./wait-outcome.ts";

/** What is said of the resources that are waited for. */
function named(resources: readonly string[]): string {
  return resources.map((id) => `"${id}"`).join(", ");
}

/** Those of which something does not run. */
function notRunning({ cib, found }: Look, resources: readonly string[]): string[] {
  return resources.filter((id) => {
    const place = findResource(cib, id);
    const parts = "refused" in place ? [] : primitiveIds(place.element);
    return parts.length === 0 || !parts.every((part) => found.get(part)?.some(isRunning) === true);
  });
}

function filtered(found: Activities, keep: (activity: Activity, id: string) => boolean): Activities {
  return new Map([...found].map(([id, activities]) => [id, activities.filter((one) => keep(one, id))]));
}

/** A line for each primitive whose state is unknown. */
function uncleanLines(found: Activities): string[] {
  return [...filtered(found, ({ unclean }) => unclean === true)].flatMap(([id, activities]) =>
    activities.map(
      ({ node }) =>
        `${id} is UNCLEAN on ${node}: it may still run there. Start ${node}. If it cannot come back, run "systole fence ${node}".`,
    ),
  );
}

/** Waits until all of the resources run; `said` begins the sentence if they do not. `isDue`: something has still to begin. */
export function awaitRunning(
  io: CliIo,
  options: SessionOptions,
  client: ApiClient,
  changed: Element,
  resources: readonly string[],
  said: string,
  isDue: (look: Look) => boolean = () => false,
): Promise<string> {
  const [first = ""] = resources;
  const isOne = resources.length === 1;
  return awaitDone(io, options, client, new Outcome(changed), {
    resources,
    done(look) {
      const { found } = look;
      if (notRunning(look, resources).length > 0 || isDue(look) || isChanging(look)) return undefined;
      const where = whereText(filtered(found, isRunning));
      return isOne ? `"${first}" runs on ${where} now.` : `All ${resources.length} run now, on ${where}.`;
    },
    isPlanned: isChanging,
    held(look) {
      const { cib, status } = look;
      const unclean = uncleanLines(look.found);
      const reasons = [...unclean, ...notRunning(look, resources).flatMap((id) => whyLines(cib, status, id))];
      const unknown = isOne ? "it is not known to run" : "not all are known to run";
      const stopped = isOne ? "it does not run" : "not all run";
      return new CliFailure("held", EXIT.failed, `${said}, but ${unclean.length > 0 ? unknown : stopped}:`, reasons);
    },
    unfinished: {
      code: "still-starting",
      text: `${said}, and ${isOne ? "does not run" : "not all run"} yet. This command has stopped waiting. "systole resource why ${first}" shows how it is.`,
    },
  });
}

/** Waits until nothing of the resources runs any more, except for what is `left` running. */
export function awaitStopped(
  io: CliIo,
  options: SessionOptions,
  client: ApiClient,
  changed: Element,
  resources: readonly string[],
  otherwise: string,
  left: readonly LeftRunning[] = [],
): Promise<string> {
  const isOne = resources.length === 1;
  const toStop = (found: Activities) => filtered(found, ({ node }, id) => !isLeftOn(left, id, node));
  return awaitDone(io, options, client, new Outcome(changed), {
    resources,
    done: ({ found }) =>
      !isBusy(toStop(found)) && whereText(toStop(found)) === ""
        ? `${isOne ? named(resources) : `All ${resources.length}`} ${isOne ? "is" : "are"} stopped.`
        : undefined,
    isPlanned: isChanging,
    held({ cib, status, found }) {
      const active = filtered(toStop(found), ({ role, failed }) => role !== "Stopped" && !failed);
      const running = resources.filter((id) => {
        const place = findResource(cib, id);
        return !("refused" in place) && primitiveIds(place.element).some((part) => active.get(part)?.length);
      });
      return new CliFailure(
        "held",
        EXIT.failed,
        `${named(running)} ${running.length === 1 ? "does" : "do"} not stop, so ${otherwise}:`,
        running.flatMap((id) => whyLines(cib, status, id)),
      );
    },
    unfinished: {
      code: "still-stopping",
      text: `${isOne ? named(resources) : "Not everything"} is ${isOne ? "not " : ""}stopped yet, so ${otherwise}. This command has stopped waiting.`,
    },
  });
}
