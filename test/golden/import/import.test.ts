// Output of `systole import` for the files of other cluster managers. Each case is a file, followed by the report and
// the result. A first line with "$" has the options. The machine is always the same.

import assert from "node:assert/strict";
import { join } from "node:path";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { element } from "../../../runtime/kernel/cib/element.ts";
import { importText } from "../../../runtime/migration/import/convert.ts";
import { findingText } from "../../../runtime/migration/import/findings.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { goldenTests } from "../text.ts";
import { optionsOf, TEST_MACHINE } from "./machine.ts";

async function answer(input: string): Promise<string> {
  const [first = "", ...rest] = input.split("\n");
  const { words, text } = first.startsWith("$") ? { words: first, text: rest.join("\n") } : { words: "", text: input };
  try {
    const { kind, findings, gaps, content, steps } = await importText(
      `${text}\n`,
      "FILE",
      optionsOf(words),
      TEST_MACHINE,
    );
    if (content.startsWith("<") && gaps.length === 0) {
      const problems = validateCib(element("cib", {}, [parseXml(content)]));
      assert.deepEqual(
        problems.map(({ code }) => code),
        ["no-fence-device"],
        "the cluster accepts it, and asks for a fence device",
      );
    }
    const result = gaps.length > 0 ? gaps.map((gap) => `MISSING ${gap}`) : [content];
    const twoNodes = steps.filter((step) => /twoNode|two_node/.test(step)).map((step) => `NEXT ${step}`);
    return [kind, ...findings.map(findingText), ...twoNodes, ...result].join("\n");
  } catch (error) {
    if (error instanceof SystoleError) return `REFUSED ${error.message}`;
    throw error;
  }
}

for (const name of ["corosync", "ha-cf", "haresources", "keepalived", "other-files"]) {
  goldenTests(join(import.meta.dirname, `${name}.txt`), answer);
}
