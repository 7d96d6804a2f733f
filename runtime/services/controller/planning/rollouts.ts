// Publishes the rollouts of the last plan, for the status and the log.

import { ROLLOUT_ATTRIBUTE, rolloutAttribute } from "../../../model/records/rollouts.ts";
import { attributeEdit, transientAttribute, transientPairs } from "../../attributes/edits.ts";
import type { Plan } from "../../messages.ts";
import type { ControllerContext } from "../effects.ts";

/** Also removes what earlier coordinators have left. Returns whether a rollout has begun, advanced or halted. */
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
