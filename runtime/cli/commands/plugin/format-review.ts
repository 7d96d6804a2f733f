// Formats the review that an operator sees before approving a plugin: its origin, its permissions and their changes,
// and the results of a trial run beside the installed version. Also formats `plugin verify`.

import { canRunAnything } from "../../../../sdk/grants/interpreters.ts";
import type { PluginBundle } from "../../../client/plugins/bundle.ts";
import { respelled, withheldOf } from "../../../client/plugins/grants.ts";
import type { Offer } from "../../../client/plugins/offer.ts";
import { PERMISSION_MEANINGS } from "../../../client/plugins/permission-meanings.ts";
import type { Review } from "../../../client/plugins/review.ts";
import type { Trial } from "../../../client/plugins/trial.ts";
import {
  isWidened,
  type LockedPlugin,
  type PermissionChange,
  type PermissionPatterns,
  patternsOf,
  permissionChanges,
} from "../../../model/records/plugin-lock.ts";
import { isFlag } from "../../../plugin-host/manifests.ts";
import type { ApiResult } from "../../../protocol/control/schema.ts";
import { columns, line, type RenderOptions, type Span, span, wrap } from "../../render/text.ts";
import { traitLines } from "./format.ts";
import { parameterChangeLines } from "./format-parameters.ts";

/** The length of a shortened digest. --json has the whole digest. */
const DIGEST_CHARACTERS = "sha512-".length + 16;

function shortDigest(sha512: string): string {
  return `${sha512.slice(0, DIGEST_CHARACTERS)}...`;
}

export function reviewLines(
  { candidate, installed, grants, traits, parameters, trial, warnings }: Review,
  { without, canaryMs }: { readonly without?: readonly string[] | undefined; readonly canaryMs: number },
  options: RenderOptions,
): string[] {
  // Without a candidate (a new bundle), the review concerns a version that the cluster has already.
  if (candidate === undefined)
    return [
      ...(installed ? grantLines(installed, grants, options) : parameterChangeLines(parameters, options)),
      ...traitLines(traits, options),
      ...warnings,
    ];

  const { offer, bundle } = candidate;
  const withheld = without ?? (installed ? [] : withheldOf(offer.plugin.permissions, grants));
  const changes = installed ? parameterChangeLines(parameters, options) : [];

  return [
    ...heading(offer, bundle, options),
    ...facts(offer, bundle, installed, options),
    "",
    ...(installed
      ? permissionDiffLines(respelled(installed, offer.plugin.permissions, parameters), offer, grants, options)
      : requestLines(offer.plugin.permissions, options)),
    ...(withheld.length === 0 ? [] : [`Not granted: ${withheld.join(", ")}.`]),
    ...traitLines(offer.plugin.traits, options),
    ...(changes.length === 0 ? [] : ["", ...changes]),
    ...(trial === undefined ? [] : ["", ...trialLines(trial, canaryMs, options)]),
    ...warnings,
  ];
}

/** The review as `--json` prints it. */
export function reviewData({ name, candidate, installed, grants, traits, parameters, warnings }: Review): object {
  const requested = candidate?.offer.plugin.permissions ?? installed?.current.permissions ?? grants;
  const before = installed && respelled(installed, requested, parameters).current.permissions;
  return {
    name,
    kind: candidate?.offer.plugin.kind ?? installed?.kind,
    sha512: candidate?.offer.sha512 ?? installed?.current.sha512,
    version: candidate ? candidate.bundle.version : installed?.current.version,
    installedSha512: installed?.current.sha512,
    permissions: permissionChanges(before ?? {}, requested),
    grants,
    traits: candidate?.offer.plugin.traits ?? traits,
    parameters,
    ...(warnings.length > 0 && { warnings }),
  };
}

function heading({ plugin }: Offer, { version }: PluginBundle, options: RenderOptions): string[] {
  const named = version === undefined ? "" : ` ${version}`;
  return [
    line([span(`${plugin.name}${named}`, "bold"), span(`  ${plugin.kind}`, "dim")], options),
    ...wrap(plugin.summary, "", options),
    "",
  ];
}

function facts(
  offer: Offer,
  { source, bytes }: PluginBundle,
  before: LockedPlugin | undefined,
  options: RenderOptions,
): string[] {
  const { plugin, signature, sha512 } = offer;
  const rows = [
    [span("in the CIB"), span(plugin.reference)],
    [span("from"), span(source)],
    [span("bytes"), span(`${bytes.length}, ${shortDigest(sha512)}`)],
    ...(before === undefined
      ? []
      : [
          [
            span("until now"),
            span(`${before.current.version ?? before.current.source}, ${shortDigest(before.current.sha512)}`),
          ],
        ]),
    [span("signature"), span(signature.text, signature.problem === undefined ? "plain" : "warn")],
    [span("plugin API"), span(`${plugin.api ?? "?"}`)],
  ];
  return columns(rows, "  ", options);
}

function permissionRow(kind: string, pattern: string, mark: Span): Span[] {
  const meaning = (Object.hasOwn(PERMISSION_MEANINGS, kind) ? PERMISSION_MEANINGS[kind] : undefined) ?? "";
  const tone = kind === "legacyTls" ? "warn" : "dim";
  const remark = canRunAnything(kind, pattern) ? span("can run anything", "warn") : span(meaning, tone);
  return [mark, span(kind), span(isFlag(kind) ? "" : pattern), remark];
}

function permissionLines(permissions: PermissionPatterns, options: RenderOptions): string[] {
  const rows = permissionChanges({}, permissions).map(({ kind, pattern }) => permissionRow(kind, pattern, span(" ")));
  return rows.length === 0 ? ["It requests no permissions: it can only compute."] : columns(rows, "  ", options);
}

function requestLines(permissions: PermissionPatterns, options: RenderOptions): string[] {
  const lines = permissionLines(permissions, options);
  if (Object.keys(permissions).length === 0) return lines;
  const isUnlimited = permissionChanges({}, permissions).some(({ kind, pattern }) => canRunAnything(kind, pattern));
  const limit = isUnlimited ? "Since it can run anything, this list does not limit it." : "and nothing else.";
  return ["It requests these permissions:", ...lines, `${limit} {name} stands for a parameter of the resource.`];
}

function permissionDiffLines(
  before: LockedPlugin,
  offer: Offer,
  grants: PermissionPatterns,
  options: RenderOptions,
): string[] {
  const changes = permissionChanges(before.current.permissions, offer.plugin.permissions);
  const marks = { added: span("+", "warn"), removed: span("-", "good"), kept: span(" ") };
  const remark = ({ kind, pattern, change }: PermissionChange): Span => {
    if (change === "removed") return span("no longer", "dim");
    if (!patternsOf(grants, kind).includes(pattern)) return span("withheld: not granted", "good");
    return change === "added" ? span("WIDER: it could not do this before", "warn") : span("", "dim");
  };
  const rows = changes.map((entry) => [
    ...permissionRow(entry.kind, entry.pattern, marks[entry.change]),
    remark(entry),
  ]);

  const widened = isWidened(before.current.permissions, offer.plugin.permissions);
  const same = changes.every(({ change }) => change === "kept");
  return [
    same
      ? "It requests the same permissions as before:"
      : widened
        ? "It requests MORE permissions than before:"
        : "It requests fewer permissions than before:",
    ...(rows.length === 0 ? ["nothing: it can only compute."] : columns(rows, "  ", options)),
  ];
}

function grantLines(
  { kind, name, current }: LockedPlugin,
  grants: PermissionPatterns,
  options: RenderOptions,
): string[] {
  const withheld = permissionChanges(current.permissions, grants).filter(({ change }) => change === "removed");
  const rows = withheld.map(({ kind: what, pattern }) => permissionRow(what, pattern, span("-", "good")));
  return [
    line(
      [span(`${name}${current.version === undefined ? "" : ` ${current.version}`}`, "bold"), span(`  ${kind}`, "dim")],
      options,
    ),
    ...columns(
      [
        [span("bytes"), span(shortDigest(current.sha512))],
        [span("from"), span(current.source)],
      ],
      "  ",
      options,
    ),
    "",
    ...(Object.keys(grants).length === 0 && rows.length > 0
      ? ["It would be granted no permissions"]
      : ["It would be granted:", ...permissionLines(grants, options)]),
    ...(rows.length === 0 ? [] : ["and denied its other requests:", ...columns(rows, "  ", options)]),
  ];
}

function trialLines(trial: Trial, canaryMs: number, options: RenderOptions): string[] {
  const how =
    canaryMs === 0 ? "Started beside the present one" : `Watched beside the present one for ${canaryMs / 1000} s`;
  const rows = trial.comparisons.map(({ subject, verb, present, candidate, agree, reason }) => [
    span(agree ? " " : "!", agree ? "plain" : "bad"),
    span(`${verb} of ${subject}`),
    span(
      agree && present === candidate
        ? `both report ${present}`
        : `${present} before, ${candidate} with the new one${reason === undefined ? "" : `: ${reason}`}`,
      agree ? "plain" : "bad",
    ),
  ]);
  const here = wrap(`${how}: ${trial.text}`, "", options, trial.good ? "plain" : "bad");
  const elsewhere = trial.nodes.flatMap(({ node, state, text }) =>
    wrap(`On ${node}: ${text}`, "", options, state === "proven" || state === "absent" ? "plain" : "bad"),
  );
  return [...here, ...columns(rows, "  ", options), ...elsewhere];
}

export function verificationLines(plugins: ApiResult<"plugin-verify">["plugins"], options: RenderOptions): string[] {
  if (plugins.length === 0) return ["The cluster has no plugins of its own."];
  return plugins.flatMap(({ kind, name, sha512, findings }, index) => [
    ...(index === 0 ? [] : [""]),
    line([span(name, "bold"), span(`  ${kind}  ${shortDigest(sha512)}`, "dim")], options),
    ...findings.flatMap(({ what, good, text }) => {
      const head = `  ${good ? "ok " : "BAD"} ${what.padEnd(10)}`;
      const [first = "", ...more] = wrap(text, " ".repeat(head.length), options, good ? "plain" : "bad");
      return [head + first.slice(head.length), ...more];
    }),
  ]);
}
