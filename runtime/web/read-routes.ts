// The routes that every viewer may use: the feed and the queries.

import { Hono } from "hono";
import type { ApiEnv } from "./context.ts";
import { eventStream } from "./feed/event-stream.ts";

const STREAM_HEADERS = {
  "content-type": "text/event-stream",
  "transfer-encoding": "chunked",
  "cache-control": "no-store",
  // nginx would hold the events back until its buffer is full.
  "x-accel-buffering": "no",
};

export function readRoutes(): Hono<ApiEnv> {
  return new Hono<ApiEnv>()
    .get("/feed", (c) => {
      const stream = eventStream((listener) => c.get("feed").subscribe(listener));
      return c.body(stream, 200, STREAM_HEADERS);
    })
    .post("/query/:name", async (c) => {
      const keepOutput = c.get("viewer").role === "administrator";
      return Response.json(await c.get("feed").query(c.req.param("name"), await c.req.json(), keepOutput));
    });
}
