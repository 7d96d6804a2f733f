// Calls a fence driver against mocks in a fake world, with the defaults of its parameters, in virtual time.

import assert from "node:assert/strict";
import type { FenceDeviceSpec, Plugin } from "systole/sdk";
import { AgentError } from "systole/sdk";
import { createFakeWorld, type ScriptedOrigin } from "systole/sdk/testing";
import { filledParameters } from "../../sdk/testing/parameters.ts";

export interface DriverSetup {
  readonly origins: Readonly<Record<string, ScriptedOrigin>>;
  readonly parameters: Readonly<Record<string, unknown>>;
  readonly files?: Readonly<Record<string, string>>;
  /** The addresses of every host name. */
  readonly resolved?: readonly string[];
  /** How long the server takes for a request. */
  readonly delayMs?: (method: string, url: string) => number;
}

/** That of `ctx.fetch` on a node. */
const DEFAULT_TIMEOUT_MS = 30_000;

export function driverOf({ spec }: Plugin<"fence-device", FenceDeviceSpec>, setup: DriverSetup) {
  const world = createFakeWorld({ origins: setup.origins, files: setup.files ?? {} });
  const context = () => {
    const ctx = world.context(filledParameters(spec.parameters, setup.parameters));
    const fetch: typeof ctx.fetch = async (url, options = {}) => {
      const { method = "GET", timeoutMs = DEFAULT_TIMEOUT_MS } = options;
      const delayMs = setup.delayMs?.(method, url) ?? 0;
      await ctx.sleep(Math.min(delayMs, timeoutMs));
      if (delayMs > timeoutMs) throw new AgentError("generic", `${url} did not answer.`, { systemCode: "ETIMEDOUT" });
      return await ctx.fetch(url, options);
    };
    return { ...ctx, fetch, udp: { ...ctx.udp, resolve: async () => setup.resolved ?? [] } };
  };

  return {
    world,
    power: (target: string) => spec.power(target, context()),
    set: (target: string, want: "on" | "off") => spec.setPower(target, want, context()),
    check: () => spec.check?.(context()) ?? assert.fail("it has no check"),
    list: () => spec.list?.(context()) ?? assert.fail("it has no list"),
    identity: (target: string) => spec.identity?.(target, context()) ?? assert.fail("it has no identity"),
  };
}
