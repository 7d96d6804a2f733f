// A configuration past a limit is refused before it is analysed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { replaceConfiguration } from "../../../runtime/client/cib/document.ts";
import { verifyCib } from "../../../runtime/client/cib/verify.ts";
import type { Session } from "../../../runtime/client/session.ts";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { CIB_LIMITS } from "../../../runtime/kernel/limits.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import { checkUse } from "../../../runtime/plugin-host/catalogue/use-check.ts";

/** A resource that fails the test if it is analysed, because every analysis reads its class. */
const TRIPWIRE: Element = {
  name: "primitive",
  attributes: {
    id: "tripwire",
    get class() {
      return assert.fail("it was analysed");
    },
  },
  children: [],
};

function many(name: string, length: number): Element[] {
  return Array.from({ length }, (_, at) => element(name, { id: `${name}${at}`, name: `p${at}` }));
}

function configurationWith(sections: Record<string, Element[]>): Element {
  const children = Object.entries(sections).map(([name, entries]) => element(name, {}, entries));
  return element("configuration", {}, children);
}

function apply(configuration: Element, members: number) {
  const running = element("cib", {}, [configurationWith({ nodes: many("node", members) })]);
  const call = async () => ({ element: running, nodes: many("node", members) });
  return replaceConfiguration({ call } as unknown as Session, element("cib", {}, [configuration]), { source: "file" });
}

const repeated = (name: string, length: number): Element[] => new Array(length).fill(element(name));
const nested = (depth: number): Element[] => (depth === 0 ? [] : [element("rule", {}, nested(depth - 1))]);

const EXCESSES: Record<string, () => Record<string, Element[]>> = {
  resources: () => ({ resources: [TRIPWIRE, ...repeated("primitive", CIB_LIMITS.resources)] }),
  nodes: () => ({ nodes: repeated("node", CIB_LIMITS.nodes + 1) }),
  constraints: () => ({ constraints: repeated("rsc_order", CIB_LIMITS.constraints + 1) }),
  elements: () => ({ tags: repeated("tag", CIB_LIMITS.elements) }),
  levels: () => ({ constraints: nested(CIB_LIMITS.depth) }),
};

for (const [name, excess] of Object.entries(EXCESSES)) {
  test(`a configuration with too many ${name} is only counted`, async () => {
    const configuration = configurationWith({ resources: [TRIPWIRE], ...excess() });
    const cib = element("cib", {}, [configuration]);

    for (const problems of [validateCib(cib), await verifyCib(cib)])
      assert.equal(problems.map(({ severity, code }) => `${severity} ${code}`).join(), "error too-large");
    assert.deepEqual(await checkUse(configuration, async () => "absent"), []);
    await assert.rejects(apply(configuration, 3), { code: "too-large" });
  });
}

test("a file with more resources than its cluster can hold is refused before it is drafted", async () => {
  await assert.rejects(apply(configurationWith({ resources: many("primitive", 1_500) }), 64), { code: "too-large" });
});

test("a file with too many parameters is refused too, and cib verify says so", async () => {
  const set = element("instance_attributes", { id: "set" }, many("nvpair", CIB_LIMITS.parameters + 1));
  const configuration = configurationWith({ resources: [element("primitive", { id: "a" }, [set])] });

  await assert.rejects(apply(configuration, 3), { code: "too-large" });
  assert.ok((await verifyCib(element("cib", {}, [configuration]))).some(({ code }) => code === "too-large"));
});
