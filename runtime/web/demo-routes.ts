// The routes that break and repair the nodes of the demo. No other server has them.

import { Hono } from "hono";
import * as Type from "typebox";
import { closed } from "../model/values/schema.ts";
import type { ApiEnv } from "./context.ts";
import type { DemoControls } from "./demo-controls.ts";
import { checkedInput } from "./input.ts";

const ActionSchema = Type.Enum(["kill", "freeze", "resume", "cut", "heal", "restart"]);
const BodySchema = closed({ node: Type.String() });

export function demoRoutes(controls: DemoControls): Hono<ApiEnv> {
  return new Hono<ApiEnv>().post("/:action", async (c) => {
    const { node } = checkedInput(BodySchema, await c.req.json());
    controls.perform(checkedInput(ActionSchema, c.req.param("action")), node);
    return c.json({});
  });
}
