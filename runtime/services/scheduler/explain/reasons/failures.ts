// Reasons that lie in the operation history: failures, fail counts and changed definitions.

import { given } from "../../../../kernel/objects.ts";
import { OCF, ocfResultText } from "../../../../model/cib/ocf-codes.ts";
import { RESTART_REQUESTED } from "../../../../model/edits/restart.ts";
import { isFileParameter, isNodeParameter } from "../../../../model/files/parameters.ts";
import { digestText, filterForDigest } from "../../../../model/history/digest-text.ts";
import { isCancelledStart, STATUS } from "../../../../model/history/entries.ts";
import { oneLine } from "../../../../model/one-line.ts";
import { formatRoughDuration, millisecondsToSeconds } from "../../../../model/values/duration.ts";
import { formatScore, INFINITY } from "../../../../model/values/score.ts";
import { counted } from "../../../../model/values/wording.ts";
import type { Cluster } from "../../compile/cluster.ts";
import { changeOf } from "../../define/changes.ts";
import { parametersOf } from "../../define/parameters.ts";
import type { Fact, Failure, Instance, Node } from "../../observe/state.ts";
import type { Reason } from "../../result.ts";
import { cause } from "./cause.ts";
import { on, phrase } from "./phrase.ts";

/** `systole status` shows the full exit reason. */
const MAX_EXIT_REASON_CHARACTERS = 300;
/** The operations whose digests tell with which parameters a resource runs. */
const CONFIGURING: ReadonlySet<string | undefined> = new Set(["start", "monitor", "promote", "migrate_from"]);

function formatError({ operation, result, status, entry }: Failure): string {
  // Its own half of a live migration has succeeded.
  if (operation === "migrate_to" && status === STATUS.done && result === OCF.ok)
    return `the migration was not completed on ${entry.attributes["migrate_target"] ?? "its target"}`;

  const kind = status === STATUS.timedOut ? "timed out" : ocfResultText(result);
  const exitReason = oneLine(entry.attributes["exit-reason"] ?? "", MAX_EXIT_REASON_CHARACTERS).replace(/\.$/, "");
  return exitReason === "" ? kind : `${exitReason} (${kind})`;
}

export function failureReason(node: Node, failure: Failure, article = "its"): Reason {
  const { operation, intervalMs, entry } = failure;
  if (isCancelledStart(failure))
    return cause("start-cancelled", phrase`${article} start was cancelled ${on(node)}`, { node });

  const every = intervalMs > 0 ? ` (every ${formatRoughDuration(intervalMs / 1000)})` : "";
  const what = operation === "monitor" && intervalMs === 0 ? "probe" : `${operation}${every}`;
  const text = phrase`${article} ${what} failed ${on(node)}: ${formatError(failure)}`;
  return cause("failed", text, { node, element: entry.attributes["id"] });
}

/** The failure that an instance has yet to recover from. */
export function openFailure({ facts }: Instance): Reason | undefined {
  const fact = facts.find(({ failed }) => failed !== undefined);
  return fact?.failed && failureReason(fact.node, fact.failed.failure);
}

export function failCountReason(cluster: Cluster, { id, primitive }: Instance, fact: Fact): Reason {
  const { node, failCount: count, lastFailureEpochSeconds: lastFailure } = fact;
  const { migrationThreshold: threshold, failureTimeoutMs } = primitive.settings;
  const expiresInSeconds =
    failureTimeoutMs > 0 && lastFailure !== undefined
      ? lastFailure + millisecondsToSeconds(failureTimeoutMs) + 1 - cluster.definitions.nowEpochSeconds
      : undefined;
  const last = cluster.failures.findLast((entry) => entry.instance.primitive === primitive && entry.node === node);

  const details = [
    ...(count >= INFINITY ? [] : [`migration-threshold ${formatScore(threshold)}`]),
    ...(expiresInSeconds === undefined ? [] : [`expires in ${formatRoughDuration(expiresInSeconds)}`]),
    ...(last === undefined ? [] : [`last error: ${formatError(last.failure)}`]),
  ];
  const often = count >= INFINITY ? "" : ` ${counted(count, "time")}`;
  const text = phrase`${id} has failed ${on(node)}${often}${details.length === 0 ? "" : ` (${details.join(", ")})`}`;
  return cause("failures", text, { resource: id, node, count, threshold, expiresInSeconds });
}

/** Names what has changed as precisely as the digests in the history allow. */
export function changeReason({ definitions }: Cluster, { primitive }: Instance, fact: Fact): Reason {
  if (fact.agentChanged === true) return cause("agent-changed", "its agent has changed", { resource: primitive.id });

  const attributes = fact.history?.children.find(
    (entry) =>
      CONFIGURING.has(entry.attributes["operation"]) &&
      Number(entry.attributes["interval"] ?? 0) === 0 &&
      changeOf(definitions, primitive, fact.node, entry) !== "none",
  )?.attributes;
  const about = { code: "parameters-changed", resource: primitive.id, ...given({ element: attributes?.["id"] }) };
  const recorded = attributes?.["op-digest"];
  if (recorded === RESTART_REQUESTED) return { ...about, text: "a restart was requested" };

  const parameters = [...filterForDigest(parametersOf(definitions, primitive, fact.node))];
  const digestWithout = (name: string) =>
    definitions.options.md5Hex(digestText(new Map(parameters.filter(([other]) => other !== name))));
  // A resource may have hundreds of files, and each test covers them all.
  const added = parameters.find(([name]) => !isFileParameter(name) && digestWithout(name) === recorded)?.[0];
  if (added !== undefined) return { ...about, text: `its parameter ${added} was added since it was started` };

  const listed = fact.changed === "restart" ? [...new Set(attributes?.["op-force-restart"]?.match(/\S+/g))] : [];
  // Files and credentials need a restart without being listed.
  const hasOthers = parameters.some(([name]) => isNodeParameter(name));
  const names = hasOthers ? [] : listed.filter((name) => !isNodeParameter(name));
  const which =
    names.length === 0 ? "its parameters have" : `a parameter that cannot be reloaded (${names.join(", ")}) has`;
  return { ...about, text: `${which} changed since it was started` };
}
