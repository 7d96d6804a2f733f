// Sends the manual's bodies for Slack, Teams and PagerDuty through the plugin webhook, to servers that check what these
// services document.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import type { Notice } from "systole/sdk";
import { exampleNotices } from "systole/sdk/testing";
import * as Type from "typebox";
import { Value } from "typebox/value";
import { ROOT } from "../../../docs/pages.ts";
import { freePort } from "../../../free-port.ts";
import { notifierFor } from "../../../lab/sinks.ts";

const PAGE = readFileSync(`${ROOT}docs/operate/pagers.md`, "utf8");
const ROUTING_KEY = "0123456789abcdef0123456789abcdef";
const ODD = 'a","b":"\\ \n\u0000 {{secret}} $& <!channel> [c](d)';
const LONG = `${ODD}${"\u{1f525}".repeat(20_000)}`;
const { opened, raised, resolved, heartbeat } = exampleNotices();
const long = { ...raised, text: LONG, title: LONG, key: LONG, cluster: LONG, command: LONG };

function bodyIn(file: string): string {
  return PAGE.split(`<!-- file: ${file} -->\n\`\`\`json\n`)[1]?.split("```")[0] ?? assert.fail(`no ${file}`);
}

/** Starts a server that answers 400 to a body that does not have the schema, or is too large. */
async function service<Schema extends Type.TSchema>(t: TestContext, schema: Schema, maxBytes: number, path = "/") {
  const accepted: Type.Static<Schema>[] = [];
  const server = createServer(async (request, response) => {
    const raw = await text(request);
    const body: unknown = JSON.parse(raw);
    const isValid = request.url === path && Buffer.byteLength(raw) <= maxBytes;
    if (isValid && Value.Check(schema, body)) accepted.push(body);
    else response.statusCode = 400;
    response.end(raw);
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());

  const notify = notifierFor(t, "webhook");
  const send = (notice: Notice, parameters: Record<string, string>) =>
    notify({ ...notice, recipient: `http://127.0.0.1:${port}${path}` }, parameters);
  const sendAll = async (parameters: Record<string, string>) => {
    for (const notice of [opened, raised, resolved, long])
      assert.deepEqual(await send(notice, parameters), { outcome: "done" });
  };
  return { accepted, send, sendAll };
}

const upTo = (maxLength: number) => Type.String({ minLength: 1, maxLength });

test("Slack gets the values only in plain text, within the limit of a section", async (t) => {
  const plain = Type.Object({ type: Type.Literal("plain_text"), text: upTo(3_000) });
  const blocks = Type.Array(Type.Object({ type: Type.Literal("section"), text: plain }), { maxItems: 50 });
  const message = Type.Object({ text: Type.String({ pattern: "^[^<>&]+$" }), blocks });
  const { accepted, sendAll } = await service(t, message, 40_000, "/services/T000/B000/XXXX");

  await sendAll({ body: bodyIn("slack.json") });
  assert.match(accepted[2]?.blocks[0]?.text.text ?? "", /^example: critical problem resolved\n/);
});

test("Teams gets an Adaptive Card without Markdown, within 28 KB", async (t) => {
  const inlines = Type.Array(Type.Object({ type: Type.Literal("TextRun"), text: Type.String({ minLength: 1 }) }));
  const body = Type.Array(Type.Object({ type: Type.Literal("RichTextBlock"), inlines }));
  const content = Type.Object({ type: Type.Literal("AdaptiveCard"), version: Type.Literal("1.2"), body });
  const attachment = Type.Object({ contentType: Type.Literal("application/vnd.microsoft.card.adaptive"), content });
  const message = Type.Object({ type: Type.Literal("message"), attachments: Type.Array(attachment, { minItems: 1 }) });
  const path = "/workflows/1/triggers/manual/paths/invoke?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sig=made-up";
  const { accepted, sendAll } = await service(t, message, 28_000, path);

  await sendAll({ body: bodyIn("teams.json") });
  assert.equal(accepted[0]?.attachments[0]?.content.body[0]?.inlines[1]?.text, `${opened.text} ${opened.command}`);
});

test("PagerDuty gets a trigger and a resolve with one key, and its routing key is never shown", async (t) => {
  const event = Type.Object({
    routing_key: Type.Literal(ROUTING_KEY),
    event_action: Type.Enum(["trigger", "resolve"]),
    dedup_key: upTo(255),
    payload: Type.Object({
      summary: upTo(1_024),
      source: upTo(255),
      severity: Type.Enum(["critical", "error", "warning", "info"]),
      timestamp: Type.String({ format: "date-time" }),
    }),
  });
  const { accepted, send, sendAll } = await service(t, event, 512_000, "/v2/enqueue");
  const parameters = { body: bodyIn("pagerduty.json"), secret: ROUTING_KEY };

  await sendAll(parameters);
  const seen = accepted.map((one) => [
    one.event_action,
    one.payload.severity,
    one.dedup_key === accepted[0]?.dedup_key,
  ]);
  assert.deepEqual(seen, [
    ["trigger", "warning", true],
    ["trigger", "critical", true],
    ["resolve", "critical", true],
    ["trigger", "critical", false],
  ]);

  const echoed = await send(heartbeat, parameters);
  assert.equal(echoed.outcome, "error");
  assert.ok(!JSON.stringify(echoed).includes(ROUTING_KEY));
  assert.equal((await send(opened, { body: parameters.body })).outcome, "refused");
});

test("a value stays text, and a notice without a template is sent as it is", async (t) => {
  const { accepted, send } = await service(t, Type.Unknown(), 10_000);
  const body = '{"a": "\\\\{{text}}", "cut": "{{title:3}}", "none": "{{node}}", "braces": "{\\u007btext}}"}';
  await send({ ...raised, text: ODD, title: "\u{1f525}".repeat(4) }, { body, secret: "made-up" });
  await send(heartbeat, {});

  assert.deepEqual(accepted[0], { a: `\\${ODD}`, cut: "\u{1f525}\u{1f525}…", none: "", braces: "{{text}}" });
  assert.deepEqual({ ...Object(accepted[1]), recipient: "" }, { ...heartbeat, recipient: "" });
});
