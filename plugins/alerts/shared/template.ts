// The template for the body of a webhook: JSON whose strings have placeholders, `{{NAME}}` or `{{NAME:LENGTH}}`.
//
// Valid JSON has `{{` only inside strings, so an escaped value cannot change the structure. The template is filled in
// one pass, so a value is never read as a placeholder.

import { createHash } from "node:crypto";
import { type Alert, type Notice, Type } from "systole/sdk";

/** The fields of alerts and notices that a template can name. */
const FIELDS = [
  ...["kind", "text", "title", "cluster", "sender", "timestamp", "deliveryId"],
  ...["node", "resource", "state", "severity", "key", "code", "command"],
];
const NAMES = [...FIELDS, "time", "problemId", "eventAction", "secret"];

const PLACEHOLDER = `\\{\\{(${NAMES.join("|")})(?::([1-9]\\d{0,4}))?\\}\\}`;

export const Template = Type.String({
  description: "Template for the body: JSON with placeholders such as {{text}} in its strings",
  title: `JSON in which each {{NAME}} or {{NAME:LENGTH}} is inside a string, and has one of the names ${NAMES.join(", ")}`,
  format: "json",
  pattern: `^(?:[^{]|\\{(?!\\{)|${PLACEHOLDER})*$`,
});

function valuesOf(message: Alert | Notice, secret: string | undefined): ReadonlyMap<string, unknown> {
  const ofProblem = message.kind === "problem" && {
    // A key has no limit to its length, and a truncated one could stand for two problems.
    problemId: createHash("sha256")
      .update(JSON.stringify([message.siteId, message.key]))
      .digest("hex"),
    eventAction: message.state === "open" ? "trigger" : "resolve",
  };
  const time = new Date(message.epochMs).toISOString();
  return new Map(Object.entries({ title: message.text, ...message, time, secret, ...ofProblem }));
}

function truncated(text: string, length: number): string {
  const characters = [...text];
  return characters.length <= length ? text : `${characters.slice(0, length - 1).join("")}…`;
}

/** A value that the message does not have is empty. */
export function fillTemplate(template: string, message: Alert | Notice, secret: string | undefined): string {
  const values = valuesOf(message, secret);
  return template.replace(new RegExp(PLACEHOLDER, "g"), (_placeholder, name: string, length: string | undefined) => {
    const text = String(values.get(name) ?? "");
    return JSON.stringify(length === undefined ? text : truncated(text, Number(length))).slice(1, -1);
  });
}
