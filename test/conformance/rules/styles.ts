// The APIs with which a plugin can run a command or make an HTTP request. A rule must treat them all alike.

import assert from "node:assert/strict";
import { AgentError, type Context, type FetchOptions, type RunResult } from "systole/sdk";
import { type ConformanceReport, findingsIn } from "systole/sdk/testing";
import { Call } from "../../../sdk/standard/call.ts";
import { fetch as standardFetch } from "../../../sdk/standard/fetch.ts";

export type Ctx<Parameters = unknown> = Context<Parameters, typeof PERMISSIONS>;

export const PERMISSIONS = {
  run: ["ctl", "podman", "docker", "pgrep", "pkill", "kill", "killall", "systemctl", "virsh", "ip", "timeout"],
  daemon: ["server"],
  net: ["http://127.0.0.1:8080/*", "http://device/*", "127.0.0.1:6379/tcp", "device:23/tcp"],
  unix: ["/run/engine.sock"],
  read: ["/etc/app/*", "/var/lib/app/*", "/proc/mounts"],
  write: ["/var/lib/app/*"],
} as const;

/** Runs a command line. `nothrow`: resolves with any exit code. */
export type Sh = (ctx: Ctx, line: string, nothrow?: "nothrow") => Promise<RunResult>;

export const COMMAND_STYLES: Readonly<Record<string, Sh>> = {
  async "ctx.run"({ run }, line, nothrow) {
    const [program = "", ...args] = line.split(" ");
    return await run(program, args, { allowFailure: nothrow !== undefined });
  },
  async "ctx.$"({ $ }, line, nothrow) {
    const { exitCode, stdout, stderr } = await $({ nothrow: nothrow !== undefined })`${line.split(" ")}`;
    if (exitCode === 127) throw new AgentError("not-installed", `${line} is not installed.`);
    return { code: exitCode ?? -1, stdout, stderr };
  },
};

export type HttpRequest = (ctx: Ctx, url: string, options?: FetchOptions) => Promise<{ status: number; text: string }>;

export const HTTP_STYLES: Readonly<Record<string, HttpRequest>> = {
  "ctx.fetch": ({ fetch }, url, options) => fetch(url, options),
  async "global fetch"(ctx, url, { method = "GET", body, timeoutMs } = {}) {
    const signal = timeoutMs === undefined ? null : AbortSignal.timeout(timeoutMs);
    const unused = () => assert.fail("not used");
    const context = { ...ctx, tcp: { ...ctx.tcp, listen: unused } };
    return await new Call({ ...context, shell: unused, dns: { lookup: unused, resolve: unused } }, assert.ifError).run(
      async () => {
        const response = await standardFetch(url, { method, body: body ?? null, signal });
        return { status: response.status, text: await response.text() };
      },
    );
  },
};

/** `broken`: the one rule that the plugin breaks. `unchecked`: the one rule with advice. */
export interface Expectation {
  readonly broken?: string;
  readonly unchecked?: string;
}

export function expectReport(report: ConformanceReport, { broken, unchecked }: Expectation): void {
  const findings = findingsIn(report);
  const details = [...findings.map(({ rule, seen }) => `${rule}: ${seen}`), ...(report.advice ?? [])].join("\n");
  assert.deepEqual(
    findings.map(({ rule }) => rule),
    broken === undefined ? [] : [broken],
    details,
  );
  if (broken !== undefined) return;
  assert.deepEqual(
    report.advice?.map((text) => text.split(" ")[0]) ?? [],
    unchecked === undefined ? [] : [unchecked],
    details,
  );
}

/** A command of zx costs several times what `ctx.run` does, so `$` gets only the first case of each outcome. */
export function casesFor<Case extends Expectation>(
  style: string,
  cases: Readonly<Record<string, Case>>,
): [string, Case][] {
  const all = Object.entries(cases);
  if (style !== "ctx.$") return all;
  return all.filter(([, one], at) => all.findIndex(([, other]) => other.broken === one.broken) === at);
}
