// Which files and credentials a configuration may have, and who may change them.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { spreadsFile } from "../../../../runtime/model/acl/secret-references.ts";
import { fileOf, parameterOf } from "../../../../runtime/model/files/parameters.ts";
import { refusedFiles } from "../../../../runtime/model/files/rules.ts";

const written = (size = 1, digit = "a") => `root:root 0644 ${size} ${digit.repeat(64)}`;
const file = (path, ...value) => ({ [`file:${path}`]: written(...value) });
const set = (id, values, inner = "") => {
  const pairs = Object.entries(values).map(
    ([name, value], at) => `<nvpair id="${id}-${at}" name="${name}" value="${value}"/>`,
  );
  return `<instance_attributes id="${id}-i">${inner}${pairs.join("")}</instance_attributes>`;
};
const primitive = (id, inner, type = "nginx") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${inner}</primitive>`;
const web = (values, type = "nginx") => primitive("web", set("web", values), type);
const cibOf = (resources) => parseXml(`<cib><configuration><resources>${resources}</resources></configuration></cib>`);
const many = (count) => Object.assign({}, ...Array.from({ length: count }, (_, at) => file(`/etc/${at}`, 2 ** 20)));
const mount = primitive("disk", set("disk", { directory: "/srv/data", device: "/dev/sdb" }), "filesystem");

const ACCEPTED = {
  "files beside a mount": mount + web({ ...file("/etc/a"), ...file("/srv/database.conf") }),
  "64 MiB": web(many(64)),
  "a credential of a unit": web({ unit: "a.service", "credential:db": "secret:cluster:db" }, "systemd-unit"),
};
const REFUSED = {
  "a relative path": web(file("etc/a")),
  "a path that goes up": web(file("/tmp/../etc/systole/node.json")),
  "Systole's own file": web(file("/etc/systole/node.json")),
  "a file of the kernel": web(file("/proc/sys/kernel/core_pattern")),
  "a mounted path": mount + web(file("/srv/data/a")),
  "two owners": web(file("/etc/a")) + primitive("other", set("other", file("/etc/a"))),
  "a file below a file": web({ ...file("/etc/a"), ...file("/etc/a/b") }),
  "a file above 1 MiB": web(file("/etc/a", 2 ** 20 + 1)),
  "65 MiB": web(many(65)),
  "a set-id mode": web({ "file:/etc/a": written().replace("0644", "4755") }),
  "a file of a group": `<group id="g">${set("g", file("/etc/a"))}${web({})}</group>`,
  "a file of an operation": primitive(
    "web",
    `<operations><op id="o" name="start">${set("o", file("/etc/a"))}</op></operations>`,
  ),
  "a file under a rule": primitive("web", set("web", file("/etc/a"), '<rule id="r"/>')),
  "a shared set": web(file("/etc/a")) + primitive("other", '<instance_attributes id-ref="web-i"/>'),
  "a credential without a unit": web({ "credential:db": "secret:cluster:db" }),
  "a credential in plain text": web({ unit: "a.service", "credential:db": "hunter2" }, "systemd-unit"),
  "a credential with a path": web({ unit: "a.service", "credential:../db": "secret:cluster:db" }, "systemd-unit"),
};

for (const [name, resources] of Object.entries(ACCEPTED))
  test(`accepted: ${name}`, () => assert.equal(refusedFiles(cibOf(resources)), undefined));
for (const [name, resources] of Object.entries(REFUSED))
  test(`refused: ${name}`, () => assert.notEqual(refusedFiles(cibOf(resources)), undefined));

test("a new file, content, path or owning resource needs full access; other changes and a deletion do not", () => {
  const spreads = (resources) => spreadsFile(cibOf(web(file("/etc/a"))), cibOf(resources));
  const renamed = primitive("renamed", set("web", file("/etc/a")));
  const privileged = [web(file("/etc/a", 1, "b")), web(file("/etc/b")), web(file("/etc/a"), "process"), renamed];
  assert.deepEqual(privileged.map(spreads), [true, true, true, true]);
  assert.deepEqual([web({ ...file("/etc/a"), url: "http://a/" }), web({})].map(spreads), [false, false]);
});

test("whatever value is read as a file is written back unchanged", () => {
  const word = fc.constantFrom(
    "root",
    "a:b",
    "-x",
    "0644",
    "644",
    "0",
    "12",
    "012",
    "a".repeat(64),
    "private",
    "",
    "\n",
  );
  const mutated = fc.tuple(fc.nat(4), word).map(([at, text]) => written().split(" ").toSpliced(at, 1, text).join(" "));
  const isKept = (value) => {
    const read = fileOf("file:/a", value);
    return read === undefined || parameterOf(read)[1] === value;
  };
  fc.assert(fc.property(fc.oneof(mutated, fc.string()), isKept), { seed: 1, numRuns: 500 });
});
