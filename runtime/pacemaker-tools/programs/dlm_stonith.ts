// dlm_stonith: the fence agent of dlm_controld, the daemon of the distributed lock manager. dlm_controld finds it in
// the PATH that it inherits from the agent ocf:pacemaker:controld. fencing/dlm.ts decides when to request a fence.

import { setTimeout as sleep } from "node:timers/promises";
import { thisUser } from "../../client/caller.ts";
import { connectApi } from "../../client/connection.ts";
import { createSession, queryReport, type Session } from "../../client/session.ts";
import { propertiesOf } from "../../model/cib/properties.ts";
import { nowMs } from "../../os/clock.ts";
import { errorText } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { openCorosync } from "../../plugin-host/describing.ts";
import type { ToolContext } from "../context.ts";
import { ToolError, toToolError } from "../exit-codes.ts";
import { DlmFence, nodeOfCorosyncId } from "../fencing/dlm.ts";
import { requestFence } from "../fencing/request.ts";
import { defineTool } from "../tool.ts";

/** Long, because each poll copies the CIB while the cluster is busy with a failover. */
const POLL_INTERVAL_MS = 1_000;
/** After this time the request is repeated. The new request joins the fence if that is still under way. */
const REQUEST_TIMEOUT_MS = 300_000;

export const tool = defineTool({
  summary:
    "Waits until a node that DLM has lost is fenced, and has it fenced if the cluster does not do so by itself.\n" +
    "Without options, it reads the lines node=ID and fail_time=SECONDS from its standard input.",
  options: {
    n: { value: "ID", help: "The node's id in Corosync" },
    t: { value: "SECONDS", help: "When the node failed, since 1970" },
  },
  run: async (options, context) => {
    const input = options.has("n", "t") ? "" : await context.process().readFile("-");
    const read = (name: string, option: string | undefined): number => {
      const text = option ?? new RegExp(`^${name}=(.*)$`, "m").exec(input)?.[1] ?? "";
      if (!/^[1-9]\d{0,10}$/.test(text)) throw new ToolError("usage", `${name} must be a positive number.`);
      return Number(text);
    };
    await awaitFence(read("node", options.get("n")), read("fail_time", options.get("t")) * 1000, context);
  },
});

async function awaitFence(id: number, failedEpochMs: number, context: ToolContext): Promise<void> {
  const listed = await openCorosync(() => {})
    .nodes()
    .catch((error: unknown) => {
      throw new ToolError("unavailable", `Corosync's list of nodes cannot be read: ${errorText(error)}`);
    });
  let progress: DlmFence | undefined;
  const isFenced = async (session: Session): Promise<boolean> => {
    const report = await queryReport(session);
    const node = nodeOfCorosyncId(report, listed, id);
    if (node === undefined) throw new ToolError("noHost", `Corosync's node ${id} is not a node of this cluster.`);
    progress ??= new DlmFence(node, failedEpochMs, nowMs());
    const step = progress.next(report, nowMs());
    if (step !== "request") return step === "fenced";
    const action = propertiesOf(report.cib, momentNow()).fencingAction === "off" ? "off" : "reboot";
    await requestFence(session, { node, action, timeoutMs: REQUEST_TIMEOUT_MS });
    return true;
  };
  while (!(await withSession(context, isFenced))) await sleep(POLL_INTERVAL_MS);
}

/** Connects each time, because the node may restart meanwhile. False if the node or the request has failed. */
async function withSession(context: ToolContext, work: (session: Session) => Promise<boolean>): Promise<boolean> {
  try {
    const connection = await connectApi(context.process().socket);
    return await work(createSession(connection, `${thisUser()} (DLM)`)).finally(() => connection.close());
  } catch (error) {
    const { exit, message } = toToolError(error);
    if (exit === "noHost") throw error;
    context.printError(`dlm_stonith: ${message}\n`);
    return false;
  }
}
