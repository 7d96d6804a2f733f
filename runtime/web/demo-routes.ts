// The routes that break and repair the nodes of the demo. No other server has them.

import { Hono } from "hono";
import * as Type from "typebox";
import type { ApiEnv } from "./context.ts";
import type { DemoAction, DemoNodeState } from "./contract.ts";
import { checkedInput } from "./input.ts";

/** What the demo's launcher can do to its nodes. */
export interface DemoControls {
  nodes(): readonly DemoNodeState[];
  /** Calls `listener` after each change. Returns the function that ends it. */
  listen(listener: (nodes: readonly DemoNodeState[]) => void): () => void;
  /** @throws SystoleError `not-found` for an unknown node, `refused` if the action does not fit its state */
  perform(action: DemoAction, node: string): void;
}

const ActionSchema = Type.Enum(["kill", "freeze", "resume", "cut", "heal", "restart"]);
const BodySchema = Type.Object({ node: Type.String() }, { additionalProperties: false });

export function demoRoutes(controls: DemoControls): Hono<ApiEnv> {
  return new Hono<ApiEnv>().post("/:action", async (c) => {
    const { node } = checkedInput(BodySchema, await c.req.json());
    controls.perform(checkedInput(ActionSchema, c.req.param("action")), node);
    return c.json({});
  });
}
