// Tests the `redfish` and `pdu` drivers against recorded responses of real BMCs and PDUs. ORIGIN.md beside the
// recordings credits their sources.

import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { createFakeWorld, type ScriptedFetch } from "systole/sdk/testing";
import { type Static, Type } from "typebox";
import { Value } from "typebox/value";
import {
  item,
  numberItem,
  oidItem,
  readFirst,
  readItems,
  readOid,
  Tag,
  textItem,
} from "../../plugins/fence/pdu/ber.ts";
import { Kind } from "../../plugins/fence/pdu/request.ts";
import pdu from "../../plugins/fence/pdu.ts";
import redfish from "../../plugins/fence/redfish.ts";

const DATA = join(import.meta.dirname, "../../../shared/cases/devices/data");
const ADDRESS = "192.0.2.7";

function forEachRecording(kind: string, check: (text: string, file: string) => Promise<void>): void {
  const directory = join(DATA, kind);
  if (!existsSync(directory)) test(kind, { skip: "missing: the recordings, ../shared/cases beside this checkout" });
  else
    for (const file of readdirSync(directory))
      test(file, () => check(readFileSync(join(directory, file), "utf8"), file));
}

const choices = Type.Optional(Type.Array(Type.String()));
const resetSchema = Type.Object({
  target: Type.String(),
  "ResetType@Redfish.AllowableValues": choices,
  "@Redfish.ActionInfo": Type.Optional(Type.String()),
});
/** Documents by path, as far as the BMC below needs them. */
const treeSchema = Type.Record(
  Type.String(),
  Type.Object({
    Members: Type.Optional(Type.Array(Type.Unknown())),
    Actions: Type.Optional(Type.Object({ "#ComputerSystem.Reset": Type.Optional(resetSchema) })),
    Parameters: Type.Optional(Type.Array(Type.Object({ AllowableValues: choices }))),
  }),
);

/**
 * A BMC that serves these documents and accepts only the reset types that they allow. `powers`: the state of each
 * resettable system, by path.
 */
function recordedBmc(tree: Static<typeof treeSchema>) {
  const powers = new Map<string, string>();
  const urls: Record<string, ScriptedFetch> = {};
  const urlOf = (path: string): string => `https://${ADDRESS}:443${path}`;
  for (const [path, document] of Object.entries(tree)) {
    const answer = () => ({ text: JSON.stringify({ ...document, PowerState: powers.get(path) }) });
    for (const spelling of [path, `${path}/`]) urls[urlOf(spelling)] = answer;
    const reset = document.Actions?.["#ComputerSystem.Reset"];
    if (reset === undefined) continue;
    const info = tree[reset["@Redfish.ActionInfo"] ?? ""]?.Parameters?.[0];
    const allowed = reset["ResetType@Redfish.AllowableValues"] ?? info?.AllowableValues ?? [];
    powers.set(path, "On");
    urls[urlOf(reset.target)] = ({ body }) => {
      const type = allowed.find((ResetType) => body === JSON.stringify({ ResetType }));
      if (type === "ForceOff" || type === "On" || type === "ForceOn")
        powers.set(path, type === "ForceOff" ? "Off" : "On");
      return { status: type === undefined ? 400 : 204 };
    };
  }
  return { powers, urls };
}

forEachRecording("redfish", async (text) => {
  const tree: unknown = JSON.parse(text);
  assert.ok(Value.Check(treeSchema, tree));
  const { powers, urls } = recordedBmc(tree);
  const parameters = { addresses: [ADDRESS], port: 443, username: "admin", password: "secret", answerTimeout: 1_000 };
  const ctx = createFakeWorld({ urls }).context(parameters);
  const isOnly = tree["/redfish/v1/Systems"]?.Members?.length === 1;
  assert.ok(powers.size > 0);
  for (const system of powers.keys()) {
    const target = isOnly ? ADDRESS : `${ADDRESS}/${system.split("/").at(-1)}`;
    for (const want of ["off", "on"] as const) {
      await redfish.spec.setPower(target, want, ctx);
      const off = [...powers].flatMap(([path, power]) => (power === "Off" ? [path] : []));
      assert.deepEqual([await redfish.spec.power(target, ctx), off], [want, want === "off" ? [system] : []]);
    }
  }
});

/** The MasterSwitch table, which the driver does not read, serves as the oracle. 1 is on. */
const ORACLE_OID = "1.3.6.1.4.1.318.1.1.4.4.2.1.3.";
/** The prefix of APC's rPDU tables. */
const RPDU = "1.3.6.1.4.1.318.1.1.12.";
/** The type of an integer in a recorded row. */
const INTEGER = "2";
const NO_SUCH_NAME = 2;

/**
 * An agent of SNMP version 1 that answers get and get-next from rows `OID, type, value`, which are in the order of a
 * walk.
 */
function recordedAgent(rows: readonly (readonly string[])[]) {
  const parts = (bytes: Uint8Array | undefined) => readItems(bytes ?? new Uint8Array()) ?? [];
  const collator = new Intl.Collator("en", { numeric: true });
  return (bytes: Uint8Array): readonly Uint8Array[] => {
    const [, , request] = parts(readFirst(bytes)?.content);
    const [id, , , variables] = parts(request?.content);
    const [name] = parts(parts(variables?.content)[0]?.content);
    const requested = name && readOid(name);
    assert.ok(id !== undefined && requested !== undefined);
    const isWanted = (oid: string) =>
      request?.tag === Kind.Next ? collator.compare(oid, requested) > 0 : oid === requested;
    const [oid = requested, type, value] = rows.find(([one = ""]) => isWanted(one)) ?? [];
    const variable = item(
      Tag.Sequence,
      oidItem(oid),
      type === INTEGER ? numberItem(Number(value)) : textItem(value ?? ""),
    );
    const status = [numberItem(value === undefined ? NO_SUCH_NAME : 0), numberItem(0)];
    const answer = item(Kind.Answer, item(id.tag, id.content), ...status, item(Tag.Sequence, variable));
    return [item(Tag.Sequence, numberItem(0), textItem("private"), answer)];
  };
}

forEachRecording("snmp", async (text, file) => {
  const rows = text
    .trim()
    .split("\n")
    .map((line) => line.split("|"));
  const outlets = rows.filter(([oid]) => oid?.startsWith(ORACLE_OID));
  assert.ok(outlets.length > 0);
  // Without rPDU the driver reads rPDU2, which in the AP7902B contradicts all its other tables.
  const withoutRpdu = file.includes("7902b") ? [] : [rows.filter(([oid]) => !oid?.startsWith(RPDU))];
  for (const walk of [rows, ...withoutRpdu]) {
    const ctx = createFakeWorld({ peers: { [`${ADDRESS}:161`]: recordedAgent(walk) } }).context({
      address: ADDRESS,
      port: 161,
      community: "private",
      version: "1",
      authProtocol: "sha1",
      privacyProtocol: "aes",
      answerTimeout: 1_000,
    } as const);
    for (const [oid = "", , state] of outlets)
      assert.equal(await pdu.spec.power(oid.slice(ORACLE_OID.length), ctx), state === "1" ? "on" : "off", oid);
  }
});
