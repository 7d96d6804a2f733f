// Jobs that one module does for all others: attribute sets, deadlines, and the paths that resources name.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Visitor } from "oxc-parser";
import { layer, SCHEDULER, type Source, sources } from "./sources.ts";

/** Files that may iterate over attribute sets without resolving the effective value, each with its reason. */
const READS_PAIRS_AS_WRITTEN: Readonly<Record<string, string>> = {
  "runtime/services/controller/maintenance/restarted.ts": "copies transient attributes, which have no rules",
  "runtime/pacemaker-tools/resource/attributes.ts": "finds the pair to change, by its id or that of its set",
  "runtime/formats/simulate/status-edit.ts": "edits the status as crm_simulate does",
  "runtime/pacemaker-tools/attributes/pairs.ts": "crm_attribute addresses pairs as they are written",
  "runtime/node/diagnostics/known-secrets.ts": "a secret is one in every set",
  "runtime/plugin-host/catalogue/parameter-check.ts": "checks every value, in effect or not",
  "runtime/plugin-host/catalogue/use-check.ts": "checks every value, in effect or not",
  "runtime/node/diagnostics/managed-objects.ts": "every address and disk that another cluster may use counts",
  "runtime/services/attributes/edits.ts": "transient attributes, which the cluster writes",
  "runtime/services/controller/maintenance/kept-services.ts": "rewrites every pair of one name for a plan",
  "runtime/services/controller/planning/unexpected-changes.ts": "compares two documents",
  "runtime/services/controller/voters.ts": "state that all nodes must read alike, whatever their clocks say",
  "runtime/api/remote/edited-values.ts": "judges which pairs the edit of a tool touches",
  "runtime/api/remote/visible-cib.ts": "hides pairs, whichever of them counts",
  "runtime/services/guard.ts": "judges which pairs an edit touches",
  "runtime/pacemaker-tools/cib/commands.ts": "tells the replacement of one pair from that of a section",
  "runtime/pacemaker-tools/cib/presentation.ts": "hides and restores pairs, whichever of them counts",
  "runtime/pacemaker-tools/cib/summary.ts": "describes the pairs that a change touches",
  "runtime/advice/checks/configuration/unused.ts": "an option without effect is reported in every set",
  "runtime/client/cib/carried-state.ts": "transient attributes, which the cluster writes",
  "runtime/migration/pacemaker/source/secrets.ts": "a secret is one in every set",
  "runtime/migration/pacemaker/convert/secrets.ts": "rewrites every reference, in effect or not",
  "runtime/migration/pacemaker/convert/watchdog.ts": "replaces all parameter sets of a device",
  "runtime/migration/pacemaker/convert/back.ts": "removes every pair that only Systole reads",
  "runtime/migration/pacemaker/handover/configuration.ts": "notices the change of any pair, in effect or not",
  "runtime/migration/pacemaker/handover/forward.ts": "renames the pair that the conversion has set",
};

const PAIR_ELEMENTS: readonly unknown[] = ["nvpair", "instance_attributes", "meta_attributes", "cluster_property_set"];

/** Whether a file selects attribute sets or their pairs among the children of an element. */
function selectsPairs({ program }: Source): boolean {
  let found = false;
  new Visitor({
    CallExpression({ callee, arguments: [, name] }) {
      const isLookup = callee.type === "Identifier" && /^child(ren)?Named$/.test(callee.name);
      found ||= isLookup && name?.type === "Literal" && PAIR_ELEMENTS.includes(name.value);
    },
    BinaryExpression({ right }) {
      found ||= right.type === "Literal" && PAIR_ELEMENTS.includes(right.value);
    },
  }).visit(program);
  return found;
}

test("only model/ and the scheduler interpret attribute sets", () => {
  const readers = sources
    .filter(({ path }) => path.startsWith("runtime/") && layer(path) !== "model" && !path.startsWith(SCHEDULER))
    .filter(selectsPairs)
    .map(({ path }) => path);
  const wrong = readers.filter((path) => READS_PAIRS_AS_WRITTEN[path] === undefined);
  assert.deepEqual(wrong, [], "scores, rules and id-ref decide which value counts: read it with runtime/model/cib/");
  const obsolete = Object.keys(READS_PAIRS_AS_WRITTEN).filter((path) => !readers.includes(path));
  assert.deepEqual(obsolete, [], "these need no exception any more");
});

const SETTINGS_READERS = ["resource-settings", "pools", "node-attributes"].map(
  (name) => `runtime/model/cib/${name}.ts`,
);
const SHARED_SETTING =
  /\.get\("(is-managed|maintenance|standby|target-role|migration-threshold|failure-timeout|allow-unhealthy-nodes|promotable|globally-unique|ordered|interleave|clone-min|(clone|promoted|master)(-node)?-max)"\)/;

/** Files that take the text of such a setting without interpreting it, each with its reason. */
const USES_SETTINGS_AS_TEXT: Readonly<Record<string, string>> = {
  "runtime/formats/status/conditions.ts": "crm_mon shows target-role as it is written",
  "runtime/formats/status/history.ts": "crm_mon shows a migration-threshold of 0 as it is written",
  "runtime/services/scheduler/define/define.ts": "reports a clone-max that is too large",
  "runtime/services/scheduler/define/guests.ts": "copies is-managed to the connection of a guest",
  "runtime/services/scheduler/define/problems.ts": "reports a target-role that does not exist",
};

test("each setting of resources and nodes has one reader", () => {
  const found = sources.filter(({ path, text }) => path.startsWith("runtime/") && SHARED_SETTING.test(text));
  const others = found.map(({ path }) => path).filter((path) => !SETTINGS_READERS.includes(path));
  assert.deepEqual(
    others.sort(),
    Object.keys(USES_SETTINGS_AS_TEXT),
    `read settings with ${SETTINGS_READERS.join(", ")}`,
  );
});

/** They run in the sandbox, where the only other timer of Deno costs memory. All pass whole milliseconds. */
const GUEST_TIMERS = [
  "runtime/plugin-host/sandbox/guest/context.ts",
  "sdk/daemon/health.ts",
  "templates/resource-agent-http/example-address.ts",
];

test("deadlines are set only with withDeadline", () => {
  // The kit defines AbortSignal.timeout in Deno, and does not call it.
  const checked = sources.filter(({ path }) => ![...GUEST_TIMERS, "runtime/plugin-host/kit/deno.ts"].includes(path));
  const wrong = checked.flatMap(({ path, text }) =>
    [...text.matchAll(/^(?!\s*(?:\/\/|\*|\/\*)).*\bAbortSignal\s*\.\s*(timeout|any)\b/gm)].map(
      ([, name]) => `${path} uses AbortSignal.${name}: runtime/os/deadline.ts says what is wrong with it`,
    ),
  );
  assert.deepEqual(wrong, []);
});

/** Code that handles what resources name. See docs/internals/hung-file-systems.md. */
const SERVES_RESOURCES =
  /^runtime\/(plugin-host\/(capabilities|classes|calls)\/|plugin-host\/catalogue\/secret|os\/programs\/)/;

/** Files there that may use the system directly, and for what. No resource names these paths. */
const DIRECT_ACCESS: Readonly<Record<string, string>> = {
  "runtime/plugin-host/calls/boot-memory.ts": "/run and the state directory",
  "runtime/plugin-host/capabilities/audit.ts": "the audit file",
  "runtime/plugin-host/capabilities/network/trust-store.ts": "the certificate authorities in /etc",
  "runtime/plugin-host/capabilities/state.ts": "the state directory",
  "runtime/plugin-host/classes/systemd-units.ts": "/run/systemd",
  "runtime/os/programs/user.ts": "/etc/passwd",
  "runtime/os/programs/spawn.ts": "the spawn that run.ts has prepared",
  "runtime/os/programs/posix-spawn.ts": "the pipes of that spawn",
};

test("paths that resources name are reached only through os/files and os/programs/run.ts", () => {
  const direct =
    /^import (?!type )([^;]*) from "(?:node:(?:fs|fs\/promises|child_process)|[./a-z]*\/(?:bounded-read|atomic-file)\.ts)";/gm;
  const isHarmless = (names: string): boolean => names.replace(/\bconstants\b|\btype \w+|[{},\s]/g, "") === "";
  const usesSystem = ({ text }: Source): boolean =>
    [...text.matchAll(direct)].some(([, names = ""]) => !isHarmless(names));

  const found = sources.filter((source) => SERVES_RESOURCES.test(source.path) && usesSystem(source));

  assert.deepEqual(found.map(({ path }) => path).sort(), Object.keys(DIRECT_ACCESS).sort());
});
