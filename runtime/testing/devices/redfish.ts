// Fake Redfish BMC with one or more systems, as scripted URLs.

import type { FetchOptions, FetchResult } from "../../../sdk/mod.ts";
import type { ScriptedFetch } from "../../../sdk/testing/mod.ts";
import { Outlets } from "./outlets.ts";

/** Settings and injected faults of a `FakeRedfish`. */
export interface RedfishOptions {
  /** Accepts the password only for opening a session. */
  readonly wantsSession?: boolean;
  readonly systems?: readonly string[];
  readonly resets?: readonly string[];
  /** Modifies a response. */
  readonly alter?: (answer: Partial<FetchResult>) => Partial<FetchResult>;
}

const ROOT = "/redfish/v1";
const BASIC = `Basic ${btoa("admin:secret")}`;
const TOKEN = "t0ken";

/** A fake Redfish BMC with the user `admin`. */
export class FakeRedfish {
  readonly outlets: Outlets;
  /** Overrides the `PowerState` of a system, such as `PoweringOff`. */
  readonly says = new Map<string, string>();
  readonly resets: string[] = [];
  openSessions = 0;
  readonly #options: RedfishOptions;

  constructor(options: RedfishOptions = {}) {
    this.#options = options;
    this.outlets = new Outlets(options.systems ?? ["1"]);
  }

  /** Scripted URLs for `createFakeWorld`. `origin`: such as https://192.0.2.7:443. */
  urls(origin: string): Record<string, ScriptedFetch> {
    const { alter = (answer: Partial<FetchResult>) => answer } = this.#options;
    const sessions = `${ROOT}/SessionService/Sessions`;
    const responses: Record<string, ScriptedFetch> = {
      [sessions]: (options) => this.#open(options),
      [`${sessions}/1`]: () => {
        this.openSessions -= 1;
        return { status: 204 };
      },
      [`${ROOT}/Systems`]: () =>
        json({ Members: this.outlets.names.map((id) => ({ "@odata.id": `${ROOT}/Systems/${id}` })) }),
    };

    for (const id of this.outlets.names) {
      const target = `${ROOT}/Systems/${id}/Actions/ComputerSystem.Reset`;
      const values = this.#options.resets ?? ["On", "ForceOff", "GracefulShutdown"];
      const action = { target, "ResetType@Redfish.AllowableValues": values };
      responses[`${ROOT}/Systems/${id}`] = () =>
        json({
          UUID: "4c4c4544-0051-3010-8052-b4c04f4e3132",
          PowerState: this.says.get(id) ?? (this.outlets.reportedPower(id) === "off" ? "Off" : "On"),
          Actions: { "#ComputerSystem.Reset": action },
        });
      responses[target] = ({ body = "" }) => this.#reset(id, body);
    }

    return Object.fromEntries(
      Object.entries(responses).map(([path, answer]) => [
        `${origin}${path}`,
        (options) => {
          if (this.outlets.faults.silent === true) throw new Error("The BMC does not answer (ETIMEDOUT).");
          return alter(path === sessions || this.#isAuthenticated(options) ? answer(options) : { status: 401 });
        },
      ]),
    );
  }

  #isAuthenticated({ headers = {} }: FetchOptions): boolean {
    return (
      headers["x-auth-token"] === TOKEN || (this.#options.wantsSession !== true && headers["authorization"] === BASIC)
    );
  }

  #open({ body = "" }: FetchOptions): Partial<FetchResult> {
    if (body !== JSON.stringify({ UserName: "admin", Password: "secret" })) return { status: 401 };
    this.openSessions += 1;
    return { status: 201, headers: { "x-auth-token": TOKEN, location: `${ROOT}/SessionService/Sessions/1` } };
  }

  #reset(id: string, body: string): Partial<FetchResult> {
    const type = /"ResetType":"(\w+)"/.exec(body)?.[1] ?? "";
    this.resets.push(`${id} ${type}`);
    return { status: this.outlets.switch(id, type === "ForceOff" ? "off" : "on") ? 204 : 503 };
  }
}

function json(document: object): Partial<FetchResult> {
  return { text: JSON.stringify(document) };
}
