// The output of a service. It may hold personal data, so it is for administrators only, and is not a query.

import { Hono } from "hono";
import * as Type from "typebox";
import { readLogs } from "../client/resources/logs.ts";
import { plainText } from "../model/one-line.ts";
import { closed } from "../model/values/schema.ts";
import type { ApiEnv } from "./context.ts";
import { checkedInput } from "./input.ts";

/** The number of lines for each instance on each node. */
const LINES = 200;

const requestSchema = closed({ resource: Type.String({ minLength: 1, maxLength: 256 }) });

export type ServiceLogs = Awaited<ReturnType<typeof readLogs>>;

export function logRoutes(): Hono<ApiEnv> {
  return new Hono<ApiEnv>().post("/resource-logs", async (c) => {
    const { resource } = checkedInput(requestSchema, await c.req.json());
    const cluster = await c.get("feed").connect();
    const { lines, notices } = await readLogs(cluster.connection, resource, { lines: LINES }).finally(cluster.close);
    const shown = lines.map((line) => ({ ...line, text: plainText(line.text) }));
    return Response.json({ lines: shown, notices } satisfies ServiceLogs);
  });
}
