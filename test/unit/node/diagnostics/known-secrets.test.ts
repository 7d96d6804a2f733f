// Current and former secrets are redacted, also after a restart, and ordinary text stays readable.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { redactedFile } from "../../../../runtime/api/redacted.ts";
import { withRedactedTexts } from "../../../../runtime/client/redacted.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { CibChange, PastChange } from "../../../../runtime/kernel/messages.ts";
import { KEPT_STATE } from "../../../../runtime/model/records/node-records.ts";
import { withoutMarked } from "../../../../runtime/model/secrets.ts";
import { KnownSecrets } from "../../../../runtime/node/diagnostics/known-secrets.ts";
import { redact } from "../../../../runtime/plugin-host/catalogue/redact.ts";
import { runs } from "../../../runs.ts";

function cibWith(parameters: Readonly<Record<string, string>>) {
  const pairs = Object.entries(parameters).map(
    ([name, value]) => `<nvpair id="${name}" name="${name}" value="${value}"/>`,
  );
  return parseXml(`<cib><configuration><resources><primitive id="db" class="ocf" provider="acme" type="db">
    <instance_attributes id="set">${pairs.join("")}</instance_attributes></primitive></resources></configuration></cib>`);
}

/** An entry of the configuration's history that `back` would undo. */
function past(back: CibChange): PastChange {
  const version = { adminEpoch: 0, epoch: 1, numUpdates: 0 };
  const patchset = (...changes: CibChange[]) => ({ source: version, target: version, changes });
  const about = { number: 1, version, who: "", why: "", epochMs: 0, changes: 1, characters: 1 };
  return { ...about, patch: { forth: patchset(), back: patchset(back) } };
}

/** Secrets that track a store with this history, in which the resource db has these parameters. */
function following(parameters: Readonly<Record<string, string>>, history: readonly PastChange[] = []) {
  const store = { cib: cibWith(parameters), history };
  const secrets = new KnownSecrets();
  secrets.track(store);
  return { store, secrets };
}

test("a secret is still redacted after it was changed", () => {
  const { store, secrets } = following({ password: "kiwi-1", arguments: "--token kiwi-2 --token-ttl 3600" });
  assert.equal(secrets.redact("kiwi-1, kiwi-2, 3600"), "******, ******, 3600");
  store.cib = cibWith({ password: "kiwi-3" });
  assert.equal(secrets.redact("kiwi-1, kiwi-3"), "******, ******");
});

test("after a restart, the history has the former secrets, also those that only their agent declares", async () => {
  const path = [{ name: "instance_attributes" }, { name: "nvpair", id: "password" }];
  const removed = `<primitive id="old" class="ocf" provider="acme" type="old"><instance_attributes>
    <nvpair id="old-pin" name="pin" value="kiwi-2"/><nvpair id="old-user" name="user" value="anna"/></instance_attributes></primitive>`;
  const { secrets } = following({ password: "kiwi-3" }, [
    past({ operation: "modify", path, set: { value: "kiwi-1" }, unset: [] }),
    past({ operation: "create", path: [{ name: "resources" }], position: 0, element: parseXml(removed) }),
  ]);
  assert.equal(secrets.redact("kiwi-1"), "******");
  secrets.useSecretNames(async ({ attributes }) => new Set(attributes["type"] === "old" ? ["pin"] : []));
  await secrets.learnPast();
  assert.equal(secrets.redact("anna: kiwi-2"), "anna: ******");
});

test("names and flags that only resemble secrets leave the log readable", () => {
  const { secrets } = following({ passive: "true", key: "n1", password: "secret:file:/etc/db" });
  for (const text of [
    "db-token-server started on n1",
    "token-service: enabled=true",
    "cannot read secret:file:/etc/db",
  ])
    assert.equal(secrets.redact(text), text);
});

test("a multi-line secret is redacted line by line, and a long one also when truncated", () => {
  const long = "abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ-+";
  assert.equal(redact("log: second line", ["first line\nsecond line"]), "log: ******");
  assert.equal(redact(`${long.slice(0, 32)}…`, [long]), "******…");
});

test("no secret is left in a text, however the secrets overlap", () => {
  const words = (maxLength: number) =>
    fc.string({ unit: fc.constantFrom("x", "y", "z"), minLength: 1, maxLength, size: "max" });
  const property = fc.property(fc.array(words(40), { minLength: 1 }), fc.array(words(9)), (secrets, others) => {
    const redacted = redact(secrets.flatMap((secret, at) => [secret, others[at]]).join(""), secrets);
    assert.ok(
      secrets.every((secret) => !redacted.includes(secret)),
      redacted,
    );
  });
  fc.assert(property, { seed: 28, numRuns: runs(300) });
});

// Quadratic work on these takes hours, so the runner would time out.
test("the longest values are redacted, whatever they repeat and however many secrets there are", () => {
  const secrets = Array.from({ length: 5_000 }, (_, at) => `pass-${at}`);
  for (const unit of [
    "a-",
    "-",
    "pass",
    "pass ",
    "token:/",
    "--token  ",
    "x://",
    " ",
    "pass='",
    "pass=a;",
    "x://a:@",
    ',pass=\\"',
  ]) {
    const text = unit.repeat(1_000_000 / unit.length);
    assert.ok(redact(withoutMarked(text), secrets).startsWith(unit.trim().slice(0, 4)), unit);
  }
});

test("in a response, messages are redacted, and names and structure are not", () => {
  const clean = (text: string) => redact(text, ["admin"]);
  const answer = { name: "admin", fencingProblems: ["admin"], history: [{ cause: { code: "admin", text: "admin" } }] };
  assert.deepEqual(withRedactedTexts(answer, clean), {
    name: "admin",
    fencingProblems: ["******"],
    history: [{ cause: { code: "admin", text: "******" } }],
  });
  const plan = { name: "plans/1.xml", text: '<cib admin_epoch="0" exit-reason="admin"/>' };
  assert.equal(redactedFile(plan, clean).text, '<cib admin_epoch="0" exit-reason="******"/>');
});

test("a secret in the kept state of a node is redacted from texts while the history has it", () => {
  const value = JSON.stringify({ incarnation: 1, boot: "", services: [], attributes: [["repl_password", "kiwi-1"]] });
  const record = { name: "nvpair", attributes: { id: "kept", name: KEPT_STATE, value }, children: [] };
  const removal = past({ operation: "create", path: [{ name: "instance_attributes" }], position: 0, element: record });
  assert.equal(following({}, [removal]).secrets.redact("login with kiwi-1"), "login with ******");
});
