// Maps an action to its change in the client library.

import { constraintWords } from "../../client/forms/constraint.ts";
import type { Change, Cluster } from "../../client/mod.ts";
import { setProperties } from "../../client/options.ts";
import { given } from "../../kernel/objects.ts";
import { KEPT_SECRET } from "../../model/as-code/kept-secrets.ts";
import { readOperations } from "../../model/edits/operation-syntax.ts";
import { BLOT } from "../../model/secrets.ts";
import { orThrow, SystoleError } from "../../os/errors.ts";
import { timeoutOptions } from "./commands.ts";
import type { Action, ActionOf } from "./contract.ts";

/** The actions that change the configuration. The others are requests to the cluster. */
export type ChangeAction = Exclude<Action, ActionOf<"cleanup" | "fence" | "confirm-fence">>;

export async function changeOf(cluster: Cluster, action: ChangeAction): Promise<Change> {
  const { resources, nodes, constraints } = cluster;
  const owner = "kind" in action && action.kind === "fence-device" ? cluster.fenceDevices : resources;
  if ("parameters" in action) refusePlaceholders(action.parameters);

  switch (action.action) {
    case "start":
    case "stop":
    case "restart":
    case "clear":
      return resources[action.action](action.resource);
    case "move": {
      const { to, from, promoted, lifetime } = action;
      return resources.move(action.resource, given({ to, from, promoted, lifetime }));
    }
    case "standby":
    case "online":
      return nodes[action.action](action.node);
    case "maintenance":
      return nodes.setMaintenance(action.enabled, action.node);
    case "create": {
      const { resource: id, agent, parameters, meta, monitor, clone, disabled } = action;
      const group = action.group === undefined ? undefined : { id: action.group };
      return owner.create({ id, agent, parameters, meta, ...given({ monitor, group, clone, disabled }) });
    }
    case "update": {
      const { parameters, meta, monitor } = action;
      const operations = { set: orThrow(readOperations(timeoutOptions(action))) };
      return owner.update(action.resource, { parameters, meta, operations, ...given({ monitor }) });
    }
    case "properties":
      return setProperties(cluster.connection, action.values);
    case "delete":
      return owner.delete(action.resource, given({ force: action.force }));
    case "add-constraint":
      return constraints.create(constraintWords(action.constraint).join(" "), action.id);
    case "remove-constraint":
      return constraints.delete(action.id);
    case "undo":
      return cluster.cib.undo(action.number);
  }
}

/** A redacted value that was copied from the console must not replace the real one. */
function refusePlaceholders(parameters: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(parameters)) {
    if (!value.includes(KEPT_SECRET) && !value.split(/[^*]+/).includes(BLOT)) continue;
    const text = `The parameter ${name} has a placeholder instead of its secret. Enter the real value, or leave the field empty to keep it.`;
    throw new SystoleError("secrets-missing", text);
  }
}
