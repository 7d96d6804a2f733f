// crm_resource --wait, --restart and --delete.

import { Change } from "../../client/change/change.ts";
import { checkRestart } from "../../client/resources/restart-check.ts";
import { UNFINISHED } from "../../client/wait/goal.ts";
import { awaitIdle, plannedWork } from "../../client/wait/idle.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { findNodeState } from "../../model/cib/status-section.ts";
import { type EditResult, plan } from "../../model/edits/plan.ts";
import { restartEdits } from "../../model/edits/restart.ts";
import { SystoleError } from "../../os/errors.ts";
import { ToolError } from "../exit-codes.ts";
import { failure, type Handler } from "./call.ts";
import { whereabouts } from "./state.ts";

/** Pacemaker's default. */
const WAIT_TIMEOUT_MS = 60 * 60_000;

export const wait: Handler = async (call) => {
  const { cib } = call.context;
  const timeoutMs = call.timeoutMs() ?? WAIT_TIMEOUT_MS;
  // No cluster acts on a CIB file, so its pending work is reported without waiting.
  const work = cib.isLive
    ? await awaitIdle(await call.liveSession("wait"), timeoutMs)
    : plannedWork(await cib.read(), Date.now());
  if (work.length > 0)
    throw failure("timeout", ["The cluster has not finished:", ...work.map((task) => `\t${task}`)].join("\n"));
};

/** The edits that restart a resource, or with `node` only its instance on that node. */
function restartOn(cib: Element, id: string, node: string | undefined, moment: string): EditResult {
  const result = restartEdits(cib, id, moment);
  if ("refused" in result || node === undefined) return result;
  const nodeId = findNodeState(cib, node)?.attributes["id"];
  const edits = result.edits.filter(
    (edit) => edit.edit !== "set" || edit.path[0]?.name !== "status" || edit.path[1]?.id === nodeId,
  );
  return { ...result, edits };
}

export const restart: Handler = async (call) => {
  const session = await call.liveSession("restart");
  const timeoutMs = call.timeoutMs() ?? WAIT_TIMEOUT_MS;
  const cib = await call.context.cib.read();
  const id = call.wholeResourceId(cib);
  const node = call.node(cib);
  if (!whereabouts(cib, id).active.some((name) => name === (node ?? name))) {
    const where = node === undefined ? "anywhere" : `on ${node}`;
    throw failure("noSuchObject", `Not restarted: ${id} does not run ${where}.`);
  }
  const moment = new Date().toISOString();
  const change = new Change(session, {
    edit: (now) => restartOn(now, id, node, moment),
    check: checkRestart(session, [id], call.options.has("force")),
    goal: () => ({ kind: "restarted", resources: [id] }),
  });
  const { summary, settled } = await change.apply({ reason: "crm_resource" });
  call.inform([summary]);
  try {
    call.inform([await settled({ timeoutMs })]);
  } catch (error) {
    if (error instanceof SystoleError && error.code === UNFINISHED.restarted)
      throw failure("timeout", [error.message, ...error.details].join("\n"));
    throw error;
  }
};

/** Deletes only the element, as Pacemaker does: a constraint that still names it makes the change invalid. */
export const remove: Handler = async (call) => {
  const type = call.options.get("resource-type");
  await call.context.cib.change((cib) => {
    const id = call.wholeResourceId(cib);
    const { element, path } = call.place(cib);
    if (type === undefined)
      throw failure("noSuchObject", "--delete needs the kind of the resource, such as -t primitive.");
    if (type !== element.name)
      throw new ToolError("noSuchObject", `'${id}' is a ${element.name}, not a ${type}. Nothing was deleted.`);
    return plan([{ edit: "delete", path }], `delete ${id}`);
  });
};
