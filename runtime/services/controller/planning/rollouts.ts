// Publishes the state of each bundle's rollout, as the last plan has found it: in a transient attribute of the
// coordinator, and in the log.

import { ROLLOUT_ATTRIBUTE, rolloutAttribute } from "../../../model/records/rollouts.ts";
import { attributeEdit, transientAttribute, transientPairs } from "../../attributes/edits.ts";
import type { Plan } from "../../messages.ts";
import type { ControllerContext } from "../effects.ts";

/**
 * Writes these attributes, and removes those of earlier coordinators. Returns whether a rollout's state has changed.
 */
export function publishRollouts({ rollouts = [] }: Plan, context: ControllerContext): boolean {
  const { config, writer } = context;
  const write = (node: number, name: string, value: string | null): void => {
    const edit = attributeEdit(writer.working, `${node}`, name, value);
    if (edit !== undefined) writer.write([edit]);
  };

  const byName = new Map(rollouts.map((rollout) => [rolloutAttribute(rollout), rollout]));
  for (const { id } of config.nodes) {
    for (const { attributes } of transientPairs(writer.working, `${id}`)) {
      const { name = "" } = attributes;
      if (ROLLOUT_ATTRIBUTE.test(name) && !(id === config.self && byName.has(name))) write(id, name, null);
    }
  }

  const news = [...byName].filter(
    ([name, { text }]) => transientAttribute(writer.working, `${config.self}`, name) !== text,
  );
  for (const [name, { bundle: resource, state, text }] of news) {
    write(config.self, name, text);
    const severity = state === "halted" ? "warning" : "info";
    context.report({ kind: "note", code: `rollout-${state}`, resource, text, severity });
  }
  return news.length > 0;
}
