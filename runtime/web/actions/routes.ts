// The routes that change the cluster. The server admits only administrators to them.

import { Hono } from "hono";
import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import type { ApiEnv } from "../context.ts";
import type { DemoControls } from "../demo-controls.ts";
import { checkedInput } from "../input.ts";
import { ApplyRequestSchema, OutcomeRequestSchema, PreviewRequestSchema } from "./contract.ts";
import { Proposals } from "./proposals.ts";

/** `closing` aborts when the server closes. */
export function actionRoutes(closing: AbortSignal): Hono<ApiEnv> {
  const proposals = new Proposals(closing);
  return new Hono<ApiEnv>()
    .post("/action/preview", async (c) => {
      const request = checkedInput(PreviewRequestSchema, await c.req.json());
      return Response.json(await proposals.preview(c.get("viewer").name, request, c.get("feed")));
    })
    .post("/action/apply", async (c) => {
      const request = checkedInput(ApplyRequestSchema, await c.req.json());
      return Response.json(proposals.apply(c.get("viewer").name, request, c.get("feed")));
    })
    .post("/action/outcome", async (c) => {
      const { id } = checkedInput(OutcomeRequestSchema, await c.req.json());
      return Response.json(proposals.outcome(c.get("viewer").name, id));
    });
}

const DemoActionSchema = Type.Enum(["kill", "freeze", "resume", "cut", "heal", "restart"]);
const DemoRequestSchema = closed({ node: Type.String() });

/** The routes that break and repair the nodes of the demo. No other server has them. */
export function demoRoutes(controls: DemoControls): Hono<ApiEnv> {
  return new Hono<ApiEnv>().post("/:action", async (c) => {
    const { node } = checkedInput(DemoRequestSchema, await c.req.json());
    controls.perform(checkedInput(DemoActionSchema, c.req.param("action")), node);
    return c.json({});
  });
}
