// Generic fence device for HTTP power switches. Parameters describe their paths and responses.

import {
  AgentError,
  basicAuthorization,
  CLEARTEXT_URL,
  defineFenceDevice,
  type Fetch,
  type Power,
  Secret,
  type Static,
  Type,
} from "systole/sdk";
import { PROXY_GRANT, ProxyUrl, proxyOption } from "./shared/https.ts";
import { LegacyTls, obsoleteTls } from "./shared/legacy-tls.ts";

const TARGET = "{target}";
const QUOTED_CHARACTERS = 200;
const CLEARTEXT = {
  unless: { allowCleartext: true },
  reason:
    "Its credentials cross the network unencrypted. Use an https:// URL, or accept the risk with allowCleartext=true.",
};

const parameters = Type.Object({
  server: Type.String({
    description:
      "Base URL of the switch, such as http://192.0.2.30 or https://pdu.example.net:8443, without a trailing slash",
    pattern: "^https?://[^/?#]+$",
  }),
  powerPath: Type.String({
    description: "Path that returns the power state; {target} stands for the plug",
    pattern: "^/",
  }),
  onText: Type.String({
    description: "Text that the response contains only if the plug is on; {target} works here, too",
    minLength: 1,
  }),
  offText: Type.String({ description: "Text that the response contains only if the plug is off", minLength: 1 }),
  onPath: Type.String({ description: "Path for power on", pattern: "^/" }),
  offPath: Type.String({ description: "Path for power off", pattern: "^/" }),
  method: Type.Enum(["GET", "POST", "PUT", "PATCH"], {
    description: "HTTP method for switching",
    default: "POST",
  }),
  onBody: Type.Optional(Type.String({ description: "Request body for power on" })),
  offBody: Type.Optional(Type.String({ description: "Request body for power off" })),
  contentType: Type.String({ description: "Content type of the request body", default: "application/json" }),
  username: Type.Optional(Type.String({ description: "User of the switch (HTTP Basic)" })),
  password: Type.Optional(Secret("Password of that user")),
  authorization: Type.Optional(
    Secret("Instead of a user: the value of the header Authorization, such as Bearer TOKEN"),
  ),
  fingerprint: Type.Optional(Type.String({ description: "SHA-256 fingerprint that pins the switch's certificate" })),
  allowCleartext: Type.Optional(
    Type.Boolean({ description: "Accepts that credentials are sent to an http:// URL, unencrypted" }),
  ),
  legacyTls: LegacyTls,
  proxy: ProxyUrl,
});

type Settings = Static<typeof parameters>;

interface Deps {
  readonly fetch: Fetch;
  readonly params: Settings;
}

function login({ username, password = "", authorization }: Settings): Record<string, string> {
  if (authorization !== undefined) return { authorization };
  if (username === undefined) return {};
  return { authorization: basicAuthorization(username, password) };
}

/** Returns the body of a successful response. */
async function request({ fetch, params }: Deps, path: string, change: { method?: string; body?: string } = {}) {
  const { server, fingerprint, legacyTls, contentType } = params;
  const headers = { ...login(params), ...(change.body === undefined ? {} : { "content-type": contentType }) };
  const tls = {
    ...(fingerprint === undefined ? {} : { pinSha256: fingerprint }),
    ...(legacyTls ? { legacy: true } : {}),
  };
  const options = { ...change, headers, ...proxyOption(params), ...(Object.keys(tls).length === 0 ? {} : { tls }) };
  const { status, text } = await fetch(`${server}${path}`, options).catch((error: unknown) => {
    throw obsoleteTls(error, "Update the firmware of the switch") ?? error;
  });

  if (status >= 200 && status <= 299) return text;
  const excerpt = text.trim().slice(0, QUOTED_CHARACTERS);
  const code = status === 401 || status === 403 ? "not-configured" : "generic";
  throw new AgentError(
    code,
    `The switch at ${server} answered ${status} for ${path}${excerpt === "" ? "" : `: ${excerpt}`}`,
  );
}

function pathFor(path: string, target: string): string {
  return path.replaceAll(TARGET, encodeURIComponent(target));
}

/** Matches whole plug names: plug 1 is not found in "11 is off". */
function containsText(response: string, text: string, target: string): boolean {
  const wanted = text.replaceAll(TARGET, () => target).replace(/[^\w\s]/g, "\\$&");
  const before = text.startsWith(TARGET) ? "(?<![\\w.-])" : "";
  const after = text.endsWith(TARGET) ? "(?![\\w.-])" : "";
  return new RegExp(before + wanted + after).test(response);
}

/**
 * Either all requests name the plug, or none does (a switch with one plug). Otherwise one plug would be read after
 * another was switched: a false "off".
 */
function checkPlug({ powerPath, onText, offText, onPath, onBody = "", offPath, offBody = "" }: Settings): void {
  const requests = {
    "powerPath, or both onText and offText,": [powerPath, onText.includes(TARGET) ? offText : ""],
    "onPath or onBody": [onPath, onBody],
    "offPath or offBody": [offPath, offBody],
  };
  const without = Object.entries(requests).filter(([, texts]) => !texts.some((text) => text.includes(TARGET)));
  const [first] = without;
  if (first === undefined || without.length === Object.keys(requests).length) return;
  const text = `Only some of the parameters identify the plug. Write ${TARGET} into ${first[0]} as well.`;
  throw new AgentError("not-configured", text);
}

export default defineFenceDevice({
  name: "http",
  summary: "Switches plugs of any HTTP power switch, as described by the parameters",
  parameters,
  unsafe: [
    { ...CLEARTEXT, when: { server: CLEARTEXT_URL, username: true } },
    { ...CLEARTEXT, when: { server: CLEARTEXT_URL, authorization: true } },
  ],
  permissions: { net: ["{server}/*", PROXY_GRANT], legacyTls: true },
  timeouts: { power: "10s", setPower: "10s", check: "10s" },
  traits: { switchTime: "4s", failsWith: "nothing" },
  settleTime: "2s",
  minOffTime: "5s",
  async power(target, ctx): Promise<Power> {
    checkPlug(ctx.params);
    const { powerPath, onText, offText } = ctx.params;
    const text = await request(ctx, pathFor(powerPath, target));
    const [isOn, isOff] = [onText, offText].map((one) => containsText(text, one, target));

    if (isOn !== isOff) return isOn ? "on" : "off";
    const which = isOn ? "both onText and offText" : "neither onText nor offText";
    const excerpt = text.trim().slice(0, QUOTED_CHARACTERS);
    throw new AgentError(
      "generic",
      `The response of the switch for "${target}" contains ${which}: "${excerpt}". Correct these parameters.`,
    );
  },
  async setPower(target, want, ctx) {
    checkPlug(ctx.params);
    const { method, onPath, offPath, onBody, offBody } = ctx.params;
    const body = want === "on" ? onBody : offBody;
    // Escape the plug's name for JSON. That does no harm in other formats, where no plug name has a quote.
    const text = body?.replaceAll(TARGET, () => JSON.stringify(target).slice(1, -1));
    const path = pathFor(want === "on" ? onPath : offPath, target);
    await request(ctx, path, { method, ...(text === undefined ? {} : { body: text }) });
  },
});
