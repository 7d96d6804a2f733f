// Tests renamed and deprecated parameters: how they are read, checked, redacted, compared and exported. The fixture is
// the agent `lamp`, which has renamed three parameters and deprecated a fourth.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { TObject } from "typebox";
import { parameterFields } from "../../../../runtime/client/forms/fields.ts";
import { keepWithheld, respelled } from "../../../../runtime/client/plugins/grants.ts";
import { parameterChanges } from "../../../../runtime/client/plugins/parameter-changes.ts";
import { renameEdits } from "../../../../runtime/client/plugins/rename.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { element } from "../../../../runtime/kernel/cib/element.ts";
import { PLUGIN_KINDS } from "../../../../runtime/model/plugin-kinds.ts";
import { nextRecordValue } from "../../../../runtime/model/records/renamed-parameters.ts";
import { API_VERSIONS } from "../../../../runtime/plugin-host/catalogue/api-version.ts";
import { checkManifest } from "../../../../runtime/plugin-host/catalogue/manifest.ts";
import {
  describeParameters,
  readParameters,
  readUsableParameters,
} from "../../../../runtime/plugin-host/catalogue/parameters.ts";
import { secretNames } from "../../../../runtime/plugin-host/catalogue/secret-names.ts";
import { summarize } from "../../../../runtime/plugin-host/catalogue/summary.ts";
import { checkUse } from "../../../../runtime/plugin-host/catalogue/use-check.ts";
import { metadataText } from "../../../../runtime/standalone/ocf-agent/metadata.ts";
import { restartParameters } from "../../../../sdk/agent-traits.ts";
import { Deprecated, Duration, defineResourceAgent, Renamed, Secret, Type } from "../../../../sdk/mod.ts";

function manifestOf(parameters: TObject, more = {}) {
  const nothing = async () => undefined;
  const spec = {
    name: "lamp",
    summary: "A lamp",
    parameters,
    monitor: async () => "stopped" as const,
    start: nothing,
    stop: nothing,
  };
  return checkManifest(summarize(defineResourceAgent({ ...spec, ...more }), PLUGIN_KINDS, API_VERSIONS), "lamp");
}

const lamp = manifestOf(
  Type.Object({
    directory: Renamed(["dir", "folder"], Type.String()),
    password: Type.Optional(Renamed("word", Secret("of the lamp"))),
    delay: Renamed("wait", Duration("before it shines", { defaultMs: 0 })),
    colour: Deprecated("It has no effect.", Type.Optional(Type.String())),
  }),
  { reloadable: ["delay"], permissions: { read: ["{dir}/*"] } },
);

const pairs = (id: string, values: Readonly<Record<string, string>>): string =>
  `<instance_attributes id="${id}-set">${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("")}</instance_attributes>`;
const primitive = (id: string, content: string, type = "lamp"): string =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${content}</primitive>`;
const configuration = (resources: string) =>
  parseXml(`<configuration><resources>${resources}</resources></configuration>`);

test("a former name is read as the current one, and two names of a parameter are refused", () => {
  const read = readParameters(lamp.parameters, { folder: "/a", word: "hush", wait: "2s" }, "light");
  assert.deepEqual(read, { values: { directory: "/a", password: "hush", delay: 2_000 }, secrets: ["hush"] });

  for (const doubled of [
    { dir: "/a", directory: "/b" },
    { dir: "/b", folder: "/b" },
  ]) {
    assert.throws(() => readParameters(lamp.parameters, doubled, "light"), { code: "plugin-parameters" });
    assert.equal(readUsableParameters(lamp.parameters, doubled).values["directory"], "/b");
  }
});

test("a former name cannot be ambiguous or reserved", () => {
  for (const other of [
    { dir: Type.String() },
    { path: Renamed("dir", Type.String()) },
    { a: Renamed("pcmk_a", Type.String()) },
  ])
    assert.throws(() => manifestOf(Type.Object({ directory: Renamed("dir", Type.String()), ...other })), {
      code: "plugin-manifest",
    });
});

test("a former name is as secret, and as reloadable, as the current one", async () => {
  const sources = { lookup: async () => lamp, installed: async () => "none" };
  assert.deepEqual([...(await secretNames(configuration(primitive("light", "")), sources))], ["password", "word"]);
  assert.deepEqual(restartParameters(lamp)?.sort(), ["colour", "dir", "directory", "folder", "password", "word"]);

  const fields = parameterFields(describeParameters(lamp.parameters), { word: "hush" });
  assert.deepEqual(
    fields.map(({ name, type }) => `${name} ${type}`),
    ["directory string", "word secret", "delay duration", "colour string"],
  );
});

test("the check of a configuration warns of former and deprecated names, and refuses two names", async () => {
  const problems = async (values: Readonly<Record<string, string>>) => {
    const found = await checkUse(configuration(primitive("light", pairs("light", values))), async () => lamp);
    return found.map(({ severity, code, text }) => [severity, code, /systole .*/.exec(text)?.[0]].join(" ").trim());
  };

  assert.deepEqual(await problems({ directory: "/a" }), []);
  assert.deepEqual(await problems({ dir: "/a", colour: "red" }), [
    "warning deprecated-parameter systole plugin rename-parameters lamp",
    "warning deprecated-parameter systole resource update light --param colour=",
  ]);
  assert.match((await problems({ dir: "/a", directory: "/a" })).join(), /^error invalid-parameter/);
  assert.match((await problems({ directory: "/a", wait: "soon" })).join(), /^error invalid-parameter/);
});

test("exported metadata has each former name, and requires neither", () => {
  const described = parseXml(metadataText(lamp).replace(/<!DOCTYPE[^\]]*\]>/, "")).children.find(
    ({ name }) => name === "parameters",
  );
  const rows = described?.children.map(({ attributes: { name, required, reloadable = "0" }, children: [first] }) =>
    [
      name,
      required,
      reloadable,
      first?.name === "deprecated" ? (first.children[0]?.attributes["name"] ?? "deprecated") : "-",
    ].join(" "),
  );

  assert.deepEqual(rows, [
    ...["directory 0 0 -", "dir 0 0 directory", "folder 0 0 directory", "password 0 0 -", "word 0 0 password"],
    ...["delay 0 1 -", "wait 0 1 delay", "colour 0 0 deprecated"],
  ]);
});

test("a comparison of two versions lists each change of a parameter, with the resources that it affects", () => {
  const optional = Type.Optional(Type.String());
  const before = Type.Object({
    ...{ dir: Type.String(), gone: optional, user: optional, token: Secret("t"), pin: optional, old: optional },
    ...{ port: Type.Integer({ default: 80 }), size: optional, level: Type.Optional(Type.Integer({ maximum: 9 })) },
  });
  const after = Type.Object({
    ...{ directory: Renamed("dir", Type.String()), user: Type.String(), token: optional },
    ...{ pin: Type.Optional(Secret("p")), old: Deprecated("No.", optional), port: Type.Integer({ default: 81 }) },
    ...{ size: Type.Optional(Type.Integer()), level: Type.Optional(Type.Integer({ maximum: 5 })), zone: Type.String() },
  });
  const uses = [
    { id: "a", parameters: { dir: "/a", token: "t", gone: "", user: "u", port: "1", level: "7" } },
    { id: "b", parameters: { dir: "/b", token: "t", pin: "1", old: "", size: "1" } },
  ];
  const compare = (one: TObject, other: TObject, users: Parameters<typeof parameterChanges>[2] = uses) =>
    parameterChanges(describeParameters(one), describeParameters(other), users).map(
      ({ name, change, before: was, after: now, affected }) =>
        [name, change, was, now, affected.join("+")].filter(Boolean).join(" "),
    );

  assert.deepEqual(compare(before, after), [
    ...[
      "directory renamed dir directory a+b",
      "user required b",
      "token optional",
      "token not-secret a+b",
      "pin secret b",
    ],
    ...[
      "old deprecated No. b",
      "port default 80 81 b",
      "size type string integer b",
      "level limits maximum 9 maximum 5 a",
    ],
    ...["zone added string", "zone required a+b", "gone removed a"],
  ]);
  assert.deepEqual(compare(after, after), []);
  assert.equal(
    compare(after, before, [{ id: "c", parameters: { directory: "/c" } }])[0],
    "dir renamed directory dir c",
  );
});

test("the record keeps the names of earlier versions, until they mean different parameters", () => {
  const value = JSON.stringify({ renames: { dir: "directory" }, added: [] });
  const pair = element("nvpair", { id: "record", name: "systole-parameters-lamp", value });
  const properties = element("crm_config", {}, [element("cluster_property_set", { id: "set" }, [pair])]);
  const cib = element("cib", {}, [element("configuration", {}, [properties])]);
  const renamesAfter = (schema: TObject): unknown =>
    JSON.parse(nextRecordValue(cib, { name: "lamp", parameters: describeParameters(schema) }, []) ?? "{}").renames;

  const text = Type.String();
  assert.deepEqual(renamesAfter(Type.Object({ dir: text })), { directory: "dir" });
  assert.deepEqual(renamesAfter(Type.Object({ directory: text })), { dir: "directory" });
  assert.deepEqual(renamesAfter(Type.Object({ path: Renamed("directory", text) })), { dir: "path", directory: "path" });
  assert.equal(renamesAfter(Type.Object({ dir: text, directory: text })), undefined);
  assert.equal(renamesAfter(Type.Object({ other: text })), undefined);
});

test("a withheld permission stays withheld when its placeholder is renamed", () => {
  const permissions = { read: ["{dir}/*"], write: ["{dir}/*"] };
  const current = { sha512: "", api: 1, source: "lamp", permissions, grants: { read: permissions.read } };
  const requested = { read: ["{directory}/*"], write: ["{directory}/*"] };
  const renamed = { name: "directory", change: "renamed", before: "dir", affected: [] } as const;

  const installed = respelled({ kind: "resource-agent", name: "lamp", current }, requested, [renamed]);
  assert.deepEqual(keepWithheld(installed, requested), { read: ["{directory}/*"] });
});

test("only the plugin's own parameters are renamed, and those that are left are named", () => {
  const resources = [
    `<template id="model" class="ocf" provider="systole" type="lamp">${pairs("model", { dir: "/t" })}</template>`,
    `<primitive id="copy" template="model">${pairs("copy", { dir: "/c" })}</primitive>`,
    primitive("kept", pairs("kept", { dir: "lrm://" })),
    primitive("sharing", pairs("sharing", { dir: "/s" })),
    primitive("other", `<instance_attributes id-ref="sharing-set"/>${pairs("other", { dir: "/o" })}`, "dummy"),
  ];
  const cib = element("cib", {}, [configuration(resources.join(""))]);

  const { edits, notes } = renameEdits(cib, { kind: "resource-agent", name: "lamp" }, new Map([["dir", "directory"]]));
  assert.deepEqual(
    edits.map((edit) => (edit.edit === "set" ? edit.path.at(-1)?.id : edit.edit)),
    ["model-dir", "copy-dir"],
  );
  assert.match(notes.join(), /dir of kept, dir of sharing\./);
});
