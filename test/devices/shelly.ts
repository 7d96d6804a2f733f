// Mock of a Shelly plug, after Shelly's API documentation: generation 1 with basic authentication, later ones with RPC
// and digests.

import { createHash } from "node:crypto";
import type { FetchResult } from "systole/sdk";
import type { ReceivedRequest } from "systole/sdk/testing";
import { Outlets } from "systole/testing";

type Answer = Partial<FetchResult>;

const REALM = "shellypro2-0123456789ab";

const json = (value: unknown, status = 200): Answer => ({ status, text: JSON.stringify(value) });
const sha256 = (text: string) => createHash("sha256").update(text).digest("hex");

export class FakeShelly {
  /** Named 0, 1 and so on. */
  readonly outlets: Outlets;
  /** Channels that are configured to switch on again. */
  readonly autoOn = new Set<string>();
  /** Channels with a timer that somebody has started. */
  readonly timers = new Set<string>();
  readonly #generation: number;
  readonly #password: string | undefined;
  /** The last count of each nonce. */
  readonly nonces = new Map<string, number>();
  /** Requests after which a nonce is stale. */
  nonceUses = 30_000;
  /** How many of the next requests for a nonce are throttled. */
  throttled = 0;
  wrongPasswords = 0;
  /** The watts that its meters show. */
  meters: readonly number[] = [];
  hasTimers = true;

  constructor({
    generation = 2,
    channels = 1,
    password,
  }: { generation?: number; channels?: number; password?: string }) {
    this.outlets = new Outlets(Array.from({ length: channels }, (_, at) => `${at}`));
    this.#generation = generation;
    this.#password = password;
  }

  readonly respond = (request: ReceivedRequest): Answer => {
    if (this.outlets.faults.silent) throw new Error("The plug does not answer.");
    const [mac, auth] = ["0123456789AB", this.#password !== undefined];
    const isFirst = this.#generation === 1;
    if (request.url.pathname === "/shelly")
      return json(isFirst ? { type: "SHSW-25", mac, auth } : { id: REALM, mac, gen: this.#generation, auth_en: auth });

    if (isFirst) return this.#refuseBasic(request) ?? this.#firstGeneration(request.url);
    return this.#refuseDigest(request) ?? this.#rpc(request.url);
  };

  #isOn(channel: string): boolean {
    return this.outlets.reportedPower(channel) === "on";
  }

  #refuseBasic({ headers }: ReceivedRequest): Answer | undefined {
    const expected = `Basic ${Buffer.from(`admin:${this.#password}`).toString("base64")}`;
    if (this.#password === undefined || headers["authorization"] === expected) return undefined;
    this.wrongPasswords += 1;
    return { status: 401, headers: { "www-authenticate": 'Basic realm="shelly"' }, text: "401 Unauthorized" };
  }

  #challenge(more = ""): Answer {
    if (this.throttled > 0) {
      this.throttled -= 1;
      return { status: 429 };
    }
    const nonce = `n+/${this.nonces.size}==`;
    this.nonces.set(nonce, 0);
    const header = `Digest qop="auth", realm="${REALM}", nonce="${nonce}", algorithm=SHA-256${more}`;
    return { status: 401, headers: { "www-authenticate": header } };
  }

  #refuseDigest({ method, url, headers }: ReceivedRequest): Answer | undefined {
    const { authorization = "" } = headers;
    if (this.#password === undefined) return undefined;
    if (!authorization.startsWith("Digest ")) return this.#challenge();

    const field = (name: string) => new RegExp(`[ ,]${name}="?([^",]*)`).exec(authorization)?.[1] ?? "";
    const [nonce, count] = [field("nonce"), Number.parseInt(field("nc"), 16)];
    const [login, target] = [`admin:${REALM}:${this.#password}`, `${method}:${url.pathname}${url.search}`].map(sha256);
    const expected = sha256(`${login}:${nonce}:${field("nc")}:${field("cnonce")}:auth:${target}`);
    if (field("response") !== expected || this.nonces.get(nonce) !== count - 1) {
      this.wrongPasswords += 1;
      return this.#challenge();
    }
    this.nonces.set(nonce, count);
    return count > this.nonceUses ? this.#challenge(", stale=true") : undefined;
  }

  #firstGeneration({ pathname, searchParams }: URL): Answer {
    const relay = (channel: string) => ({ ison: this.#isOn(channel), has_timer: this.timers.has(channel) });
    if (pathname === "/status")
      return json({ relays: this.outlets.names.map(relay), meters: this.meters.map((power) => ({ power })) });

    const [, settings, channel = ""] = /^(\/settings)?\/relay\/(\d+)$/.exec(pathname) ?? [];
    if (!this.outlets.names.includes(channel)) return { status: 404, text: "Not Found" };
    if (settings !== undefined) return json({ auto_on: this.autoOn.has(channel) ? 0.5 : 0, auto_off: 0 });

    const turn = searchParams.get("turn");
    if (turn === "on" || turn === "off") this.outlets.switch(channel, turn);
    return json(relay(channel));
  }

  #rpc({ pathname, searchParams }: URL): Answer {
    const status = (channel: string) => {
      const timer = this.timers.has(channel) ? { timer_started_at: 1, timer_duration: 60 } : {};
      return { id: Number(channel), output: this.#isOn(channel), apower: this.meters[Number(channel)], ...timer };
    };
    const switches = this.outlets.names.map((channel) => [`switch:${channel}`, status(channel)]);
    if (pathname === "/rpc/Shelly.GetStatus") return json({ "input:7": {}, sys: {}, ...Object.fromEntries(switches) });

    const channel = searchParams.get("id") ?? "";
    if (!this.outlets.names.includes(channel)) return json({ code: -105, message: "Bad id" }, 500);
    if (pathname === "/rpc/Switch.GetStatus") return json(status(channel));
    if (pathname === "/rpc/Switch.GetConfig")
      return json({ name: null, auto_on: this.hasTimers ? this.autoOn.has(channel) : undefined });
    if (pathname !== "/rpc/Switch.Set") return { status: 404, text: "Not Found" };

    const wasOn = this.#isOn(channel);
    const isDone = this.outlets.switch(channel, searchParams.get("on") === "true" ? "on" : "off");
    return isDone ? json({ was_on: wasOn }) : json({ code: -109, message: "Precondition failed" }, 500);
  }
}
