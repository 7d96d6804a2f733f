// Infers which parameter changed. The history has only digests, so names are deduced from what each digest covers.

import { given } from "../../../../kernel/objects.ts";
import { RESTART_REQUESTED } from "../../../../model/edits/restart.ts";
import { digestText, restartDigestOf } from "../../action/digests.ts";
import type { Reason } from "../../result.ts";
import type { Cluster, HistoryResource, ParameterChange, Resource } from "../../state/state.ts";
import { currentNode } from "../../state/tree.ts";
import type { Recorder } from "../recorder.ts";

function historyHere(resource: Resource): readonly HistoryResource[] {
  const ids = [resource.id, resource.historyId, resource.configId];
  return (currentNode(resource)?.history ?? []).filter((entry) => ids.includes(entry.id));
}

/** True if class, provider or type differ from those that were started. */
export function agentDiffers(resource: Resource): boolean {
  return historyHere(resource).some(({ element }) =>
    ["class", "provider", "type"].some((name) => element.attributes[name] !== resource.config.attributes[name]),
  );
}

/** Names the changed parameters as precisely as possible. */
export function changedParameters(cluster: Cluster, recorder: Recorder, resource: Resource): Reason {
  const change = recorder.changed.get(resource);
  const about = {
    code: "parameters-changed",
    resource: resource.configId,
    ...given({ element: change?.operation.id }),
  };
  if (change?.operation.element.attributes["op-digest"] === RESTART_REQUESTED) {
    return { ...about, text: "a restart was asked for" };
  }
  const added = change === undefined ? undefined : addedParameter(cluster, change);
  if (added !== undefined) {
    return { ...about, text: `its parameter ${added} was added since it was started` };
  }
  const names = change === undefined ? [] : restartNames(change);
  const which =
    names.length === 0 ? "its parameters have" : `a parameter that it takes only at start (${names.join(", ")}) has`;
  return { ...about, text: `${which} changed since it was started` };
}

/** Finds the parameter without which the digest equals the recorded one. */
function addedParameter(cluster: Cluster, { operation, digests }: ParameterChange): string | undefined {
  const recorded = operation.element.attributes["op-digest"];
  const parameters = digests.parameters();
  return [...parameters.keys()].find((name) => {
    const fewer = new Map([...parameters].filter(([other]) => other !== name));
    return cluster.md5Hex(digestText(fewer)) === recorded;
  });
}

/** The agent's list of non-reloadable parameters narrows the candidates. */
function restartNames({ operation, digests }: ParameterChange): string[] {
  if (digests.verdict !== "restart" || restartDigestOf(operation) === undefined) return [];
  const list = operation.element.attributes["op-force-restart"]?.trim() ?? "";
  return [...new Set(list.split(/\s+/))].filter((name) => name !== "");
}
