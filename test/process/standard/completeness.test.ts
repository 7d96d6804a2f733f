// Every option and every field of a result that the sandbox's types expose has a snippet in parity.test.ts.

import assert from "node:assert/strict";
import { builtinModules } from "node:module";
import { test } from "node:test";
import { workingExports } from "../../../runtime/packaging/build/sandbox-surface.ts";
import { type Declarations, fieldsOf, methodsOf, optionsOf, readDeclarations } from "./exposed.ts";
import { MODULES } from "./snippets/modules.ts";

/** The modules whose types others refer to. */
const SHARED = ["fs", "net", "http", "tls", "dns", "timers", "events", "globals"];

/** The types of results that a module does not export as a value. */
const RESULTS: Readonly<Record<string, readonly string[]>> = { child_process: ["ExecException"] };

/** Functions whose parameters describe events or a certificate, and are not options. */
const WITHOUT_OPTIONS = /\.(on|once|emit|\w+Listener)$|^checkServerIdentity$/;

/**
 * Methods that need a connection, channel or handshake that the sandbox lacks. All but `getName`, which names a pool,
 * are missing and so throw.
 */
const WITHOUT_USE = [
  "ChildProcess.send",
  "Agent.createConnection",
  "Agent.getName",
  "TLSSocket.renegotiate",
  "TLSSocket.setKeyCert",
];

/** The options and fields of these functions and types, each as `owner: name`. */
function exposedBy(declarations: Declarations, owners: readonly string[]): string[] {
  const all = owners.flatMap((owner) => [owner, ...methodsOf(declarations, owner)]);
  return all
    .filter((owner) => !WITHOUT_OPTIONS.test(owner) && !WITHOUT_USE.includes(owner))
    .flatMap((owner) =>
      [...optionsOf(declarations, owner), ...fieldsOf(declarations, owner)].map((name) => `${owner}: ${name}`),
    );
}

/** The items that a module's snippets cover. A snippet's title has the form `OWNERS: NAMES (remark)`. */
function coveredIn(module: string): string[] {
  return Object.keys(MODULES[module] ?? {}).flatMap((title) => {
    const [, owners = "", names = ""] = /^([\w. ]+): ([\w ]+?)(?: \(.*\))?$/.exec(title) ?? [];
    return owners.split(" ").flatMap((owner) => names.split(" ").map((name) => `${owner}: ${name}`));
  });
}

/**
 * Where a module shares its code with another, the snippets of that one count too. All TLS options go through that of
 * `tls.connect`.
 */
function isCovered(module: string, item: string): boolean {
  const asConnect = item.replace(/^.*:/, "connect:");
  const has = (other: string, one = item): boolean => coveredIn(other).includes(one);

  if (has(module)) return true;
  if (module === "https") return has("http") || has("tls", asConnect);
  if (module === "tls") return has("tls", asConnect) || has("net", asConnect);
  return module === "dns/promises" && has("dns");
}

function assertCovered(module: string, exposed: readonly string[]): void {
  assert.deepEqual(
    exposed.filter((item) => !isCovered(module, item)),
    [],
  );
}

const nodeTypes = (module: string): Declarations =>
  readDeclarations(...[module, ...SHARED].map((name) => `@types/node/${name}.d.ts`));

for (const module of builtinModules) {
  const working = workingExports(module);
  // A module without I/O is the runtime's own.
  if (working === "all" || module === "async_hooks" || working.length === 0) continue;

  test(`node:${module}`, () => {
    const exposed = exposedBy(nodeTypes(module), [...working, ...(RESULTS[module] ?? [])]);
    assertCovered(module, exposed);
  });
}

for (const [module, file, ...types] of [
  ["fetch", "undici-types/fetch.d.ts", "RequestInit", "Response"],
  ["zx", "zx/build/core.d.ts", "Options", "ProcessOutput"],
] as const) {
  test(module, () => {
    const declarations = readDeclarations(file);
    const exposed = types.flatMap((type) => fieldsOf(declarations, type).map((name) => `${type}: ${name}`));
    assert.ok(exposed.length > 0);
    assertCovered(module, exposed);
  });
}

test("options are found in overloads, inherited types and methods, and fields in classes", () => {
  const exposed = exposedBy(nodeTypes("net"), ["connect", "Server", "Socket"]);
  for (const one of ["connect: localAddress", "connect: signal", "Server.listen: backlog", "Socket: bytesRead"])
    assert.ok(exposed.includes(one), one);
});
