// Control API handlers for the cluster's secrets, and the check of references to them.

import type { Element } from "../kernel/cib/element.ts";
import { secretRecords, secretReference, secretUses, setCommand } from "../model/records/cluster-secrets.ts";
import { type Diagnostic, Diagnostics, type Place } from "../model/validate/diagnostic.ts";
import type { NodeHost } from "../node/node-host.ts";
import { type OperationsDeps, SecretOperations } from "../node/secrets/operations.ts";
import type { SecretReplica } from "../node/secrets/replica.ts";
import { SystoleError } from "../os/errors.ts";
import type { SECRET_METHODS } from "../protocol/control/secrets.ts";
import { operatorEvent } from "./operator-actions.ts";
import type { ApiHandlers } from "./server.ts";

export function secretHandlers(
  deps: OperationsDeps & { readonly host: Pick<NodeHost, "emit">; readonly replica: Pick<SecretReplica, "value"> },
): Pick<ApiHandlers, keyof typeof SECRET_METHODS> {
  const operations = new SecretOperations(deps);
  return {
    "secret-list": () => operations.list(),
    "secret-set": async (request) => {
      const result = await operations.set(request);
      deps.host.emit(operatorEvent(`${request.who} has set the secret ${request.name}`));
      return result;
    },
    "secret-get": async ({ name, who }) => {
      if (!secretRecords(deps.host.cib).has(name)) throw new SystoleError("not-found", `There is no secret ${name}.`);
      const value = await deps.replica.value(name);
      if (value === undefined) {
        const text = `This node lacks the value of the secret ${name}, and no member has sent it. Run "${setCommand(name)}".`;
        throw new SystoleError("not-found", text);
      }

      deps.host.emit(operatorEvent(`${who} has read the secret ${name}`));
      return { value };
    },
    "secret-delete": async (request) => {
      const result = await operations.delete(request);
      deps.host.emit(operatorEvent(`${request.who} has deleted the secret ${request.name}`));
      return result;
    },
  };
}

/** A parent that gives a diagnostic a path beginning with `//`. */
const ANYWHERE: Place = { parent: undefined, name: "", id: undefined };

/** The references in a <configuration> to secrets that the cluster does not have. */
export function unknownSecretProblems(configuration: Element, cib: Element): Diagnostic[] {
  const records = secretRecords(cib);
  const problems = new Diagnostics();
  for (const { name, owner } of secretUses(configuration)) {
    if (records.has(name)) continue;
    const place = { parent: ANYWHERE, name: owner.name, id: owner.attributes["id"] };
    const text = `${secretReference(name)} is not set. Run "${setCommand(name)}" first.`;
    problems.add("warning", "unknown-secret", place, text);
  }
  return problems.list();
}
