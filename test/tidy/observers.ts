// The fault boundary: who may import an observer, and how an observer starts work. See docs/internals/observers.md.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Visitor } from "oxc-parser";
import { byPath, layer, type Source, sources, target } from "./sources.ts";

/** Prefixes of paths below runtime/. */
const OBSERVERS = [
  "advice/forecast/assessment/",
  "advice/history/availability/replay",
  "advice/history/recorder/",
  "advice/history/witness/",
  "advice/metrics/",
  "advice/paging/",
  "advice/standbys/rounds/",
  "api/observers/",
  "api/placement-reasons.ts",
  "node/diagnostics/disk-space.ts",
  "node/events/event-history.ts",
  "node/planner/causes.ts",
  "services/alerts/",
  "services/controller/loops/",
  "services/observers.ts",
];

const DECIDING_LAYERS = ["kernel", "model", "services", "os", "plugin-host", "protocol", "node", "api", "remote"];

/** They read the configuration of alerts, or measure, format and filter within one request. */
const ALLOWED_IMPORTS = [
  "runtime/api/alert-test.ts imports runtime/services/alerts/sinks.ts",
  "runtime/api/alert-test.ts imports runtime/services/alerts/timestamp.ts",
  "runtime/api/node-api.ts imports runtime/node/events/event-history.ts",
  "runtime/node/diagnostics/health-check.ts imports runtime/node/diagnostics/disk-space.ts",
  "runtime/plugin-host/trust/parameter-fit.ts imports runtime/services/alerts/sinks.ts",
];

const isObserver = (path: string): boolean => OBSERVERS.some((prefix) => path.startsWith(`runtime/${prefix}`));

function loadedBy(source: Source): string[] {
  return source.imports.flatMap(({ specifier, typeOnly }) => (typeOnly ? [] : (target(source, specifier) ?? [])));
}

test("deciding code imports no observer", () => {
  const found = sources
    .filter(({ path }) => DECIDING_LAYERS.includes(layer(path)) && !isObserver(path))
    .flatMap((source) =>
      loadedBy(source)
        .filter(isObserver)
        .map((path) => `${source.path} imports ${path}`),
    );
  assert.deepEqual(
    found.filter((line) => !ALLOWED_IMPORTS.includes(line)),
    [],
  );
  for (const prefix of OBSERVERS)
    assert.ok(
      sources.some(({ path }) => path.startsWith(`runtime/${prefix}`)),
      prefix,
    );
});

test("an observer has no timer, listener or floating promise outside its scope", () => {
  // The runner of jobs outlasts every scope.
  const scoped = sources.filter(({ path }) => isObserver(path) && !path.endsWith("/job-runner.ts"));
  const wrong: string[] = [];

  for (const { path, text, program } of scoped) {
    const unscoped =
      /(?<!\.)\b(setTimeout|setInterval|setImmediate|queueMicrotask)\(|realTimers|events\.listen|rpc\.serve/;
    if (unscoped.test(text)) wrong.push(`${path}: ${unscoped.exec(text)?.[0]}`);

    const declared = [...text.matchAll(/async (?:function )?(#?\w+)|(\w+) = async/g)].map(
      (match) => match[1] ?? match[2],
    );
    const promising = new RegExp(
      `(^|\\.)(${["then", "finally", "rpc.call(All)?", "jobs.run", ...declared].join("|")})$`,
    );
    new Visitor({
      UnaryExpression({ operator, start, end }) {
        if (operator === "void") wrong.push(`${path}: ${text.slice(start, end)}`);
      },
      ExpressionStatement({ expression }) {
        const callee = expression.type === "CallExpression" ? text.slice(expression.start, expression.callee.end) : "";
        if (promising.test(callee)) wrong.push(`${path}: ${callee}`);
      },
    }).visit(program);
  }
  assert.deepEqual(wrong, []);
});

/** Files of a node that may import `node:child_process`, each with its reason. */
const MAY_FORK = {
  "runtime/os/programs/spawn.ts": "machines without posix_spawn",
  "runtime/plugin-host/sandbox/privileges.ts": "machines without setpriv",
  "runtime/plugin-host/package/source.ts": "npm, which only commands call",
  "runtime/os/group-name.ts": "a message of commands",
  "runtime/pacemaker-tools/corosync/original.ts": "a tool that runs in a process of its own",
  "runtime/pacemaker-tools/pcs/sbd-status.ts": "a tool that runs in a process of its own",
  "runtime/pacemaker-tools/programs/crm_shadow.ts": "a tool that runs in a process of its own",
};

test("a node starts processes through os/programs/spawn.ts, because a fork stops its heartbeats", () => {
  const loaded = new Set(["runtime/main.ts"]);
  for (const path of loaded) for (const next of loadedBy(byPath.get(path) ?? assert.fail(path))) loaded.add(next);

  const forking = [...loaded].filter((path) =>
    byPath.get(path)?.imports.some(({ specifier, typeOnly }) => specifier === "node:child_process" && !typeOnly),
  );
  assert.deepEqual(forking.sort(), Object.keys(MAY_FORK).sort());
});
