// Exact output of the command line. Each case is a list of commands against one node, and everything that they print.
// `@NAME` is a file in files/.

import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { FakeNode } from "../../unit/cli/fake-node.ts";
import { goldenTests } from "../text.ts";
import { writePluginFiles } from "./plugin-files.ts";

const FILES = join(import.meta.dirname, "files");

/** The files of `@plugins/`. Some are not valid TypeScript, so they are generated at run time. */
const WRITTEN = realpathSync(mkdtempSync(join(tmpdir(), "systole-golden-")));
writePluginFiles(WRITTEN);
after(() => rmSync(WRITTEN, { recursive: true, force: true }));

/** Replaces the times of simulated events, which differ in each run. */
function withoutTimes(text: string): string {
  return text
    .replace(/(last-failure-\S+=|"lastFailure": )\d{10}/g, "$1EPOCH")
    .replace(/'\w{3} \w{3} [ \d]\d [\d:]{8} \d{4}'/g, "'TIME'");
}

/**
 * Digests depend on the SDK in each bundle, so they are replaced by numbers. Within a case, equal digests get the same
 * number.
 */
function withoutDigests(text: string): string {
  const numbers = new Map<string, number>();
  return text
    .replace(/sha512-([A-Za-z0-9+/]{86}==|[A-Za-z0-9+/]{16}\.\.\.)/g, (digest) => {
      const begin = digest.slice(0, "sha512-".length + 16);
      numbers.set(begin, numbers.get(begin) ?? numbers.size + 1);
      return `sha512-${numbers.get(begin)}${digest.endsWith("...") ? "..." : ""}`;
    })
    .replace(/\b\d{4,}, (?=sha512-)/g, "BYTES, ");
}

for (const name of ["commands", "errors", "help", "plugins", "simulate"]) {
  goldenTests(join(import.meta.dirname, `${name}.txt`), async (input) => {
    const node = await FakeNode.start();
    const transcript: string[] = [];
    try {
      for (const line of input.split("\n")) {
        const words = line
          .replace(/^\$ systole ?/, "")
          .replaceAll(" @plugins/", ` ${WRITTEN}/plugins/`)
          .replaceAll(" @", ` ${FILES}/`);
        const { code, out, err } = await node.run(words);
        const text = `${out}${err}`
          .replaceAll(`${FILES}/`, "@")
          .replaceAll(`${WRITTEN}/`, "@")
          .replaceAll(node.socket, "SOCKET")
          .trimEnd();
        transcript.push(`${line}\n${text === "" ? "" : `${text}\n`}[${code}]`);
      }
    } finally {
      await node.stop();
    }
    if (name === "plugins") return withoutDigests(transcript.join("\n"));
    return name === "simulate" ? withoutTimes(transcript.join("\n")) : transcript.join("\n");
  });
}
