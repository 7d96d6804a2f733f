// Fake power switch with a minimal HTTP API: GET /OUTLET returns "on" or "off", and PUT sets it.

import type { FetchOptions } from "../../../sdk/mod.ts";
import type { ScriptedFetch } from "../../../sdk/testing/mod.ts";
import { Outlets } from "./outlets.ts";

/** A fake HTTP power switch with optional token authentication. */
export class FakeHttpSwitch {
  readonly outlets: Outlets;
  readonly #token: string | undefined;

  /** `token`: the required bearer token. */
  constructor(names: readonly string[], token?: string) {
    this.outlets = new Outlets(names);
    this.#token = token;
  }

  /** Scripted URLs for `createFakeWorld`. `origin`: such as http://192.0.2.30. */
  urls(origin: string): Readonly<Record<string, ScriptedFetch>> {
    return Object.fromEntries(
      this.outlets.names.map((name) => [`${origin}/${name}`, (options) => this.#respond(name, options)]),
    );
  }

  #respond(name: string, { method, headers = {}, body }: FetchOptions) {
    if (this.outlets.faults.silent === true) throw new Error("The switch does not answer (ETIMEDOUT).");
    if (this.#token !== undefined && headers["authorization"] !== `Bearer ${this.#token}`) return { status: 401 };
    if (method !== "PUT") return { text: this.outlets.reportedPower(name) ?? "" };
    if (body !== "on" && body !== "off") return { status: 400 };
    return this.outlets.switch(name, body) ? { text: body } : { status: 503, text: "The switch is busy." };
  }
}
