// Mock of a plug with Tasmota, after its documentation of commands. Every command gets the status 200, also one that
// fails.

import type { FetchResult } from "systole/sdk";
import type { ReceivedRequest } from "systole/sdk/testing";
import { Outlets } from "systole/testing";

export class FakeTasmota {
  /** Named 1, 2 and so on. */
  readonly outlets: Outlets;
  readonly locks = new Set<string>();
  readonly pulseTimes = new Map<string, number>();
  /** Commands that its firmware lacks, in lower case. */
  readonly unknownCommands = new Set<string>();
  readonly #password: string | undefined;
  /** The watts that its meters show. */
  meters: readonly number[] = [];
  /** Its address, if requests name it by an alias. */
  address: string | undefined;
  powerOnState = 3;
  stateTexts = { off: "OFF", on: "ON" };
  /** Older firmware has 200. */
  refusalStatus = 401;

  constructor({ relays = 1, password }: { relays?: number; password?: string }) {
    this.outlets = new Outlets(Array.from({ length: relays }, (_, at) => `${at + 1}`));
    this.#password = password;
  }

  readonly respond = ({ url, headers }: ReceivedRequest): Partial<FetchResult> => {
    // As with SetOption128 0.
    if (this.outlets.faults.silent || !headers["referer"]?.includes(this.address ?? url.hostname))
      throw new Error("No answer.");
    if (url.pathname !== "/cm") return { status: 404 };

    const { user, password, cmnd = "" } = Object.fromEntries(url.searchParams);
    if (this.#password !== undefined && (user !== "admin" || password !== this.#password))
      return { status: this.refusalStatus, text: '{"WARNING":"Need user=<username>&password=<password>"}' };
    return { text: JSON.stringify(this.#execute(cmnd.toLowerCase()) ?? { Command: "Unknown" }) };
  };

  #state(relay: string): object {
    const name = this.outlets.names.length === 1 ? "POWER" : `POWER${relay}`;
    return { [name]: this.stateTexts[this.outlets.reportedPower(relay) ?? "on"] };
  }

  /** The locks are a binary number, with one digit for each relay. */
  #settings(): object {
    const digits = this.outlets.names.map((relay) => Number(this.locks.has(relay))).reverse();
    const PowerLock = this.unknownCommands.has("powerlock") ? undefined : digits.join("");
    return { Module: 0, PowerLock, PowerOnState: this.powerOnState };
  }

  #execute(command: string): object | undefined {
    const [, name = "", index, value] = /^([a-z]+)(\d*)(?: (.*))?$/.exec(command) ?? [];
    const relay = index || "1";
    if (this.unknownCommands.has(name)) return undefined;
    if (name === "status" && value === "10")
      return { StatusSNS: { ENERGY: { Power: this.meters.length > 1 ? this.meters : this.meters[0] } } };
    if (name === "status" && value === "11")
      return { StatusSTS: Object.assign({ UptimeSec: 9 }, ...this.outlets.names.map((one) => this.#state(one))) };
    if (name === "status" && value === undefined) return { Status: this.#settings() };
    if (name === "pulsetime") return { [`PulseTime${relay}`]: { Set: this.pulseTimes.get(relay) ?? 0, Remaining: 0 } };
    if (!this.outlets.names.includes(relay)) return { Command: "Error" };
    if (name !== "power") return undefined;

    const isLocked = this.locks.has(relay) || this.powerOnState === 4;
    if ((value === "on" || value === "off") && !isLocked) this.outlets.switch(relay, value);
    return this.#state(relay);
  }
}
